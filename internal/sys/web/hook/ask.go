package hook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// Ask posts a question as JSON. sign adds the signature of the body to the header. The error is [Plain].
func Ask(
	ctx context.Context, client *http.Client, address string, question any, sign func(http.Header, []byte),
) (*http.Response, error) {
	body, err := json.Marshal(question)
	if err != nil {
		return nil, fmt.Errorf("encode the question: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("make the request: %w", Plain(err))
	}
	request.Header = http.Header{
		"Content-Type": {"application/json"}, "Accept": {"application/json"}, "User-Agent": {"ringfleet"},
	}
	sign(request.Header, body)
	response, err := client.Do(request)
	return response, Plain(err)
}

// Plain is [WithoutURL] with plain words for a timeout.
func Plain(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("the back end did not answer in time")
	}
	return WithoutURL(err)
}

// WithoutURL returns the error of an HTTP client without the URL, because any part of a URL may be a secret.
func WithoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
