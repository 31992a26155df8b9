package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/guide"
)

const (
	historySink   = "store" // the sink of events that writes the history
	eventsPerCall = 2       // ended and call_ended
	storePoll     = 250 * time.Millisecond
	maxStatus     = 64 << 20 // bytes
)

// nodeStatus is the part of an entry of /status/nodes that the check needs. It does not use ringfleet.Status, because
// ringctl would then link the whole server.
type nodeStatus struct {
	Node   string `json:"node"`
	Status struct {
		Store *struct {
			Up    bool   `json:"up"`
			Error string `json:"error"`
		} `json:"store"`
		Sinks []struct {
			Name      string `json:"name"`
			Delivered int64  `json:"delivered"`
		} `json:"sinks"`
		Warnings []string `json:"warnings"` // nil if the node has not answered
	} `json:"status"`
}

// storeReport sums up what the nodes say about their store.
type storeReport struct {
	failure    error
	unknown    []string // the nodes that do not report on a store
	hasStore   bool
	hasHistory bool
	starting   bool  // a node has not finished its first check of the store
	written    int64 // the events that the nodes have written to the history
	warnings   []string
}

func (r *storeReport) add(n nodeStatus) {
	if n.Status.Warnings == nil {
		r.unknown = append(r.unknown, n.Node)
	}
	for _, text := range n.Status.Warnings {
		r.warnings = append(r.warnings, "on "+n.Node+": "+text)
	}
	for _, sink := range n.Status.Sinks {
		if sink.Name == historySink {
			r.hasHistory = true
			r.written += sink.Delivered
		}
	}
	store := n.Status.Store
	if store == nil {
		return
	}
	r.hasStore = true
	if store.Error != "" {
		r.failure = fmt.Errorf("on %s: %s: see %s#ringfleetstoredown", n.Node, store.Error, guide.Page("operations.md"))
	} else if !store.Up {
		r.starting = true
	}
}

// prepareStoreCheck must run before the check's call. It returns the function that checks the store after the call.
// Only a real write shows a full disk, so that function waits until the history has grown.
func (c *checker) prepareStoreCheck(ctx context.Context) func() {
	if c.token == "" && c.admin == "" {
		return func() { c.print("warn", "store", "not checked: on the server, add --token with the operator's token") }
	}
	before, err := c.readStore(ctx)
	return func() {
		if err != nil {
			c.report("store", "", err)
			return
		}
		passed := c.step(ctx, "store", func(ctx context.Context) (string, error) {
			return awaitStore(ctx, before, c.readStore)
		})
		if passed && before.failure == nil {
			for _, text := range before.warnings {
				c.print("warn", "events", text)
			}
		}
	}
}

// awaitStore polls with read until the store has failed, or has saved a call since the report before.
func awaitStore(
	ctx context.Context, before storeReport, read func(context.Context) (storeReport, error),
) (string, error) {
	for {
		now, err := read(ctx)
		switch {
		case ctx.Err() != nil:
			return "", errors.New("the nodes have not reported in time that the store works: search their logs for " +
				"store, and check that --admin is the operator address of this server")
		case err != nil:
			return "", err
		case now.failure != nil:
			return "", now.failure
		case len(now.unknown) > 0:
			return "", warning("not checked on " + strings.Join(now.unknown, ", ") + ": no answer")
		case !now.hasStore:
			return "the server has no store", nil
		case now.starting:
		case !now.hasHistory:
			return "the database answers; no write was tried, because the server keeps no history", nil
		case now.written-before.written >= eventsPerCall:
			return "the database answers, and the history is being written", nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(storePoll):
		}
	}
}

func (c *checker) readStore(ctx context.Context) (storeReport, error) {
	var report storeReport
	nodes, err := c.readNodes(ctx)
	if err != nil {
		return report, fmt.Errorf("not checked: %w", err)
	}
	for _, node := range nodes {
		report.add(node)
	}
	return report, nil
}

// readNodes asks the operator address rather than the API, because a firewall may admit only the back end to the API.
func (c *checker) readNodes(ctx context.Context) ([]nodeStatus, error) {
	token, err := readToken(c.token)
	if err != nil {
		return nil, err
	}
	if err := checkBearer(token); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	address := strings.TrimRight(cmp.Or(c.admin, defaultAdmin), "/") + "/status/nodes"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, fmt.Errorf("%w: run the check on the server, set --admin, or leave out --token", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusUnauthorized || answer.StatusCode == http.StatusForbidden {
		return nil, fmt.Errorf("%s: set --token to a file with an operator's token of scope status", answer.Status)
	}
	var all struct {
		Nodes []nodeStatus `json:"nodes"`
	}
	err = json.NewDecoder(io.LimitReader(answer.Body, maxStatus)).Decode(&all)
	if err != nil || len(all.Nodes) == 0 {
		return nil, fmt.Errorf("the answer (%s) lists no nodes: set --admin to an operator address", answer.Status)
	}
	return all.Nodes, nil
}
