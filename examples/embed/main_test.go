package main

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
)

const operatorToken = "6f1f0e9a5c8b7d2e4a3c1b0f9e8d7c6b5a49382716f5e4d3c2b1a09f8e7d6c5b"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// program is a running instance of the example.
type program struct {
	address, api string
	stop         func()
}

// start runs the example in the working directory.
func start(t *testing.T) program {
	t.Helper()
	check(t, os.WriteFile("api-tokens", []byte("operator * "+operatorToken+"\n"), 0o600))
	web, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	api, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- serve(ctx, web, &ringfleet.APIConfig{Listener: api, TokensFile: "api-tokens"}) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return program{address: web.Addr().String(), api: api.Addr().String(), stop: stop}
}

func (p program) dial(ctx context.Context, token string, options client.Options) (*client.Client, error) {
	carrier := &client.WebSocket{URLs: []string{"ws://" + p.address}, Token: client.StaticToken(token)}
	return client.Dial(ctx, carrier, options)
}

// get returns the status and the body of the response to a GET with one header.
func get(ctx context.Context, t *testing.T, url, header, value string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	check(t, err)
	request.Header.Set(header, value)
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	check(t, err)
	return response.StatusCode, string(body)
}

func (p program) bill(ctx context.Context, t *testing.T, token string) string {
	t.Helper()
	_, body := get(ctx, t, "http://"+p.address+"/bill", "X-Token", token)
	return body
}

func TestCallIsBilledAcrossARestart(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := start(t)
	rings := make(chan *client.Call, 1)
	bob, err := p.dial(ctx, "bobs-token", client.Options{User: "bob", OnCall: func(c *client.Call) { rings <- c }})
	check(t, err)
	defer bob.Close()
	alice, err := p.dial(ctx, "alices-token", client.Options{User: "alice"})
	check(t, err)
	defer alice.Close()

	outgoing, err := alice.Call(ctx, "bob", client.CallOptions{})
	check(t, err)
	var incoming *client.Call
	select {
	case incoming = <-rings:
	case <-ctx.Done():
		t.Fatal("bob's device does not ring")
	}
	check(t, incoming.Accept(ctx, ""))
	check(t, incoming.Send("hello"))
	_, err = outgoing.Receive(ctx)
	check(t, err)
	outgoing.HangUp("")

	const oneCall = "calls: 1,"
	for poll := time.Tick(10 * time.Millisecond); !strings.HasPrefix(p.bill(ctx, t, "bobs-token"), oneCall); {
		<-poll
	}
	alice.Close()
	bob.Close()
	p.stop()
	p = start(t)
	for token, want := range map[string]string{"alices-token": oneCall, "bobs-token": oneCall, "": "sign in"} {
		if got := p.bill(ctx, t, token); !strings.HasPrefix(got, want) {
			t.Errorf("the bill for the token %q is %q, want %q", token, got, want)
		}
	}
}

func TestTheAPINeedsTheOperatorsToken(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	p := start(t)
	url := "http://" + p.api + "/ringfleet.api.v1.ClusterService/GetCluster?encoding=json&message=%7B%7D"
	for token, want := range map[string]int{operatorToken: http.StatusOK, "alices-token": http.StatusUnauthorized} {
		if status, body := get(ctx, t, url, "Authorization", "Bearer "+token); status != want {
			t.Errorf("the API answers the token %q with %d %s, want %d", token, status, body, want)
		}
	}
}

// billsOf returns the bills of a call between bob and alice.
func billsOf(call string, rank, talkMs int64) *[]events.Bill {
	return &[]events.Bill{
		{ID: call + "1", Rank: rank, User: "bob", TalkMs: talkMs},
		{ID: call + "2", Rank: rank, User: "alice", TalkMs: talkMs},
	}
}

func TestBillKeepsTheHigherRank(t *testing.T) {
	db := openBills(t)
	for _, step := range []struct {
		name  string
		bills *[]events.Bill
		want  string
	}{
		{"an estimate", billsOf("a", 2, 9000), "calls: 1, talk time: 9000 ms\n"},
		{"its duplicate", billsOf("a", 2, 9000), "calls: 1, talk time: 9000 ms\n"},
		{"its correction", billsOf("a", 3, 7000), "calls: 1, talk time: 7000 ms\n"},
		{"the estimate again", billsOf("a", 2, 9000), "calls: 1, talk time: 7000 ms\n"},
		{"an event without bills", nil, "calls: 1, talk time: 7000 ms\n"},
		{"a second call", billsOf("b", 2, 500), "calls: 2, talk time: 7500 ms\n"},
	} {
		body, err := json.Marshal(events.Message{Data: events.Data{Bills: step.bills}})
		check(t, err)
		check(t, bills{db}.Deliver(t.Context(), []events.Encoded{{Body: body}}))
		if got := billOf(db, "alices-token"); got != step.want {
			t.Errorf("after %s the bill is %q, want %q", step.name, got, step.want)
		}
	}
}
