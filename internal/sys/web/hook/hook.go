// Package hook has the URL check and the HTTP client of all requests to a deployment's back end.
package hook

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"time"
)

// writeBuffer holds most requests, so that each takes one write: a write costs as much as encoding ten events.
const writeBuffer = 32 << 10

// CheckURL returns what is wrong with the URL of a back end. The error's text is meant to follow the word "the" in a
// message.
func CheckURL(text string) error {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return errors.New("URL: want http:// or https://, and a host")
	case u.Fragment != "":
		return errors.New("URL: want no # fragment, because it is not sent")
	case u.User != nil:
		return errors.New("URL must have no user and password: requests are signed")
	}
	return nil
}

// Client returns an HTTP client that follows no redirects and uses the proxy of the environment. `idle` limits its idle
// connections, `most` limits its concurrent connections (0 for no limit), and `headers` limits the bytes of response
// headers.
func Client(idle, most int, headers int64) *http.Client {
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	return &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, DialContext: dialer.DialContext, ForceAttemptHTTP2: true,
			TLSHandshakeTimeout: 5 * time.Second, MaxConnsPerHost: most, MaxIdleConns: idle, MaxIdleConnsPerHost: idle,
			IdleConnTimeout: 90 * time.Second, DisableCompression: true, WriteBufferSize: writeBuffer,
			MaxResponseHeaderBytes: headers,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
