package fleet_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// switchboard is a client.Carrier that connects to the node that the test has chosen.
type switchboard struct{ to atomic.Pointer[fleet.Node] }

func (s *switchboard) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	return (&client.WebSocket{URLs: []string{s.to.Load().ClientURL()}}).Dial(ctx, login, r)
}

// lastWords is a webhook receiver that keeps the reason of the last event of each kind and call.
type lastWords struct{ sync.Map }

func (l *lastWords) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var batch []events.Message
	if json.NewDecoder(r.Body).Decode(&batch) != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	for _, m := range batch {
		l.Store(m.Type+m.Subject, m.Data.Reason)
	}
}

// TestWakingNodeReplacesNothing: while a node is paused, its phones move, hang up or cancel, and restart.
func TestWakingNodeReplacesNothing(t *testing.T) {
	requireSize(t)
	var last lastWords
	server := httptest.NewServer(&last)
	t.Cleanup(server.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	key := base64.StdEncoding.EncodeToString([]byte("0123456789abcdef0123456789abcdef"))
	if err := os.WriteFile(secret, []byte("whsec_"+key), 0o600); err != nil {
		t.Fatal(err)
	}
	b := startCluster(t, fleet.Config{
		Args: []string{"--webhook-url", server.URL, "--webhook-secret-file", secret},
	}, numbered("node-", 3)...)
	ctx, paused := within(t, 5*time.Minute), b.Node("node-1")
	var board switchboard
	board.to.Store(paused)

	var phones []*client.Client
	var calls []*client.Call
	want, rings := map[string]string{}, make(chan *client.Call, 1)
	for i := range 24 {
		for _, side := range []string{"caller", "callee"} {
			phones = append(phones, testnode.Dial(t, &board, client.Options{
				User: invitation.User(fmt.Sprint(side, i)), Device: "phone", OnCall: func(in *client.Call) { rings <- in },
			}))
		}
		out, err := phones[2*i].Call(ctx, phones[2*i+1].User(), client.CallOptions{})
		if err != nil {
			t.Fatal(err)
		}
		in := <-rings
		calls = append(calls, out, in)
		if i >= 18 {
			want[events.Type(invitation.EventEnded)+in.ID().String()] = "CALLER_CANCELED"
			continue
		}
		want[events.Type(invitation.EventCallEnded)+in.ID().String()] = "HUNG_UP"
		if err := in.Accept(ctx, ""); err != nil {
			t.Fatal(err)
		}
		if _, err := out.Answered(ctx); err != nil {
			t.Fatal(err)
		}
	}

	board.to.Store(b.Node("node-2"))
	if err := paused.Pause(); err != nil {
		t.Fatal(err)
	}
	for i := len(calls) - 2; i >= 0; i -= 2 { // the ringing calls first, because they would expire
		// The text arrives when both phones have moved, so the paused node gets no hang-up.
		if err := calls[i].Send("hello"); err != nil {
			t.Fatal(err)
		}
		if err := calls[i].Flush(ctx); err != nil {
			t.Fatal(err)
		}
		calls[i].HangUp("")
		for _, c := range calls[i : i+2] {
			if _, err := c.Ended(ctx); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, p := range phones {
		_ = p.Close()
		testnode.Dial(t, &board, client.Options{User: p.User(), Device: "phone"})
	}
	if err := paused.Continue(); err != nil {
		t.Fatal(err)
	}
	b.settled()
	<-within(t, 20*time.Second).Done() // the node holds its outcomes back for 10 s; a longer wait cannot fail the test
	for _, n := range b.Nodes() {
		b.drain(n) // delivers the queued events
	}
	for id, reason := range want {
		if got, _ := last.Load(id); got != reason {
			t.Errorf("the last event %s has the reason %v, want %s", id, got, reason)
		}
	}
}
