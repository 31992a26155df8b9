package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// defaultAdmin is the default operator address of a node on this machine.
const defaultAdmin = "http://127.0.0.1:9090"

// maxAnswer limits how much of a node's response is shown.
const maxAnswer = 4 << 10

// acceptMembers tells one node that the members it sees are the whole cluster. The request goes to the operator
// address, because a node without a quorum does not serve the API.
func acceptMembers(ctx context.Context, o *apiOptions, token string, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(o.admin, "/")+"/cluster/agree", nil)
	if err != nil {
		return err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	switch {
	case err != nil:
		return err
	case answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden:
		return fmt.Errorf("%s: set --token to a file with a token of scope operate", answer.Status)
	case answer.StatusCode != http.StatusOK:
		return errors.New(strings.TrimSpace(string(text)))
	}
	_, err = fmt.Fprintln(out, "the node has accepted the members that it sees, and serves")
	return err
}
