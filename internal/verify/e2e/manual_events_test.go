package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/events"
)

// The code of docs/backends/events.md. TestGoBlocks in internal/verify/repocheck compares the two.

var secrets = []events.Secret{events.Secret("the secret of this example")}

func receive(w http.ResponseWriter, r *http.Request) {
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
	// store or use them, then:
	w.WriteHeader(http.StatusNoContent)
}

func Example_eventsPage() {
	post := func(signWith []events.Secret, body string) int {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(context.Background(), http.MethodPost, "/",
			strings.NewReader(body))
		events.Sign(r.Header, signWith, "batch-1", time.Now(), []byte(body))
		receive(w, r)
		return w.Code
	}
	fmt.Println("signed:", post(secrets, `[{"id": "1"}]`))
	fmt.Println("unsigned:", post(nil, `[{"id": "1"}]`))
	fmt.Println("no list:", post(secrets, `{"id": "1"}`))
	// Output:
	// signed: 204
	// unsigned: 401
	// no list: 400
}
