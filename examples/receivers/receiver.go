// Command receivers receives the events of a node, checks their signatures, and prints them (docs/backends/events.md).
//
//	go run ./examples/receivers --secret-file webhook-secret
package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
)

func main() {
	address := flag.String("listen", "127.0.0.1:8000", "the address to listen on")
	secretFile := flag.String("secret-file", "webhook-secret", "the node's --webhook-secret-file")
	flag.Parse()
	fmt.Fprintln(os.Stderr, serve(*address, *secretFile))
	os.Exit(1)
}

// serve returns only after an error.
func serve(address, secretFile string) error {
	secrets, err := events.ReadSecrets(secretFile)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("waiting for events at http://%s\n", listener.Addr())
	server := &http.Server{Handler: receive(secrets, os.Stdout), ReadHeaderTimeout: 5 * time.Second}
	return server.Serve(listener)
}

func receive(secrets []events.Secret, out io.Writer) http.HandlerFunc {
	stored := &table{ranks: map[string]int64{}}
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 4<<20))
		if err != nil || events.Verify(secrets, r.Header, body, time.Now()) != nil {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		var batch []events.Message // with --webhook-batch 1: one events.Message, and no list
		if err := json.Unmarshal(body, &batch); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		for i := range batch { // a real back end stores the events here, before it answers
			if !stored.keep(&batch[i]) {
				continue
			}
			kind, d := strings.TrimPrefix(batch[i].Type, "com.ringfleet.invitation."), &batch[i].Data
			line := fmt.Sprintf("%s: %s calls %s %s %s", kind, d.Caller, d.Callee, cmp.Or(d.Outcome, d.Reason), d.ValidURL)
			fmt.Fprintln(out, strings.TrimSpace(line))
		}
		w.WriteHeader(http.StatusNoContent)
	}
}

// table stands for a table in your database.
type table struct {
	mu    sync.Mutex
	ranks map[string]int64 // by the event's id
}

// keep reports whether an event is new, or has a higher rank than the stored event with its id.
func (t *table) keep(e *events.Message) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if rank, known := t.ranks[e.ID]; known && e.Data.Rank <= rank {
		return false
	}
	t.ranks[e.ID] = e.Data.Rank
	return true
}
