// Command embed is a server with a ringfleet node inside. It has a login, a rule for calls, and a bill.
// docs/backends/embedding.md shows how to run it.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "modernc.org/sqlite" // for the database of the bills

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/store/sqlite"
)

// logins stands for your database of sessions. The keys are the tokens of the apps.
type logins map[string]auth.Identity

var users = logins{
	"alices-token":   {User: "alice", Profile: invitation.Profile{Name: "Alice Adams"}},
	"bobs-token":     {User: "bob", Profile: invitation.Profile{Name: "Bob Brown"}},
	"mallorys-token": {User: "mallory"},
}

// Authenticate returns the user of a device that logs in.
func (l logins) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	who, known := l[r.Token]
	if !known {
		return auth.Identity{}, auth.ErrBadToken
	}
	who.Expires = time.Now().Add(time.Hour) // the node checks a token again before then
	return who, nil
}

// decide says who may ring whom. Bob has blocked mallory.
func decide(_ context.Context, q invitation.Question) (invitation.Decision, error) {
	if q.Caller == "mallory" && q.Callee == "bob" {
		return invitation.Decision{}, &invitation.Refusal{Cause: "BLOCKED", Message: "Bob does not take your calls"}
	}
	return invitation.Decision{Allow: true}, nil
}

// bills keeps one row for each user of each answered call.
type bills struct{ db *sql.DB }

const createBills = `CREATE TABLE IF NOT EXISTS bills (
	id TEXT PRIMARY KEY, rank BIGINT NOT NULL, user_id TEXT NOT NULL, talk_ms BIGINT NOT NULL, channel_id TEXT
);`

// A bill can be repeated or corrected. Of two bills with one id, the higher rank wins.
const keepBill = `INSERT INTO bills VALUES ($1, $2, $3, $4, $5)
	ON CONFLICT (id) DO UPDATE SET
		rank = excluded.rank,
		talk_ms = excluded.talk_ms,
		channel_id = coalesce(nullif(excluded.channel_id, ''), bills.channel_id)
	WHERE excluded.rank > bills.rank;`

const sumBills = `SELECT count(*), coalesce(sum(talk_ms), 0) FROM bills WHERE user_id = $1`

// Deliver stores the bills of events. After an error the node delivers the events again.
func (b bills) Deliver(ctx context.Context, batch []events.Encoded) error {
	for _, encoded := range batch {
		var event events.Message
		if err := json.Unmarshal(encoded.Body, &event); err != nil {
			return err
		}
		for _, bill := range event.Data.AllBills() {
			_, err := b.db.ExecContext(ctx, keepBill, bill.ID, bill.Rank, bill.User, bill.TalkMs, event.Data.ChannelID)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// ServeHTTP shows the bill of the user whose token is in the header X-Token.
func (b bills) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	who, known := users[r.Header.Get("X-Token")]
	if !known {
		http.Error(w, "sign in first", http.StatusUnauthorized)
		return
	}
	var calls, talkMs int64
	if err := b.db.QueryRowContext(r.Context(), sumBills, string(who.User)).Scan(&calls, &talkMs); err != nil {
		http.Error(w, "try again later", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintf(w, "calls: %d, talk time: %d ms\n", calls, talkMs)
}

// nodeConfig returns the node's login, rule and bill. Tests use it, too.
func nodeConfig(db *sql.DB) ringfleet.Config {
	return ringfleet.Config{
		Authenticator: users,
		Decide:        decide,
		Events: events.Config{Sinks: []events.SinkConfig{
			{Name: "bills", Sink: bills{db}, Kinds: []invitation.EventKind{
				invitation.EventCallEnded, invitation.EventMemberLeft,
			}},
		}},
		Origins: []string{"http://localhost:5173"}, // where your pages come from
	}
}

// serve runs the node and the web server until ctx is done. Its files are in the working directory.
func serve(ctx context.Context, listener net.Listener, api *ringfleet.APIConfig) error {
	db, err := sql.Open("sqlite", "bills.db")
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	db.SetMaxOpenConns(1) // SQLite has one writer
	if _, err := db.Exec(createBills); err != nil {
		return err
	}
	store, err := sqlite.Open("ringfleet.db")
	if err != nil {
		return err
	}
	defer store.Close()

	config := nodeConfig(db)
	config.Store, config.API = store, api
	node, err := ringfleet.Start(config)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("/v1/", node.Handler())
	mux.Handle("GET /bill", bills{db})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()

	select {
	case <-ctx.Done():
	case <-node.Done():
		err = node.Err()
	case err = <-failed:
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	return errors.Join(err, node.Shutdown(ctx), server.Shutdown(ctx)) // the node first
}

func run() error {
	listener, err := net.Listen("tcp", "127.0.0.1:8080")
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return serve(ctx, listener, &ringfleet.APIConfig{Address: "127.0.0.1:9190", TokensFile: "api-tokens"})
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
