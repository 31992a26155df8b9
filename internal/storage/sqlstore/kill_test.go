package sqlstore_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/invitation"
)

// register registers new users from several goroutines, and calls the function `acknowledged` for each stored
// registration. It returns when each goroutine has had an error.
func register(ctx context.Context, s *sqlstore.Store, prefix string, acknowledged func(user string)) {
	var running sync.WaitGroup
	for writer := range 4 {
		running.Go(func() {
			for i := 0; ; i++ {
				user := fmt.Sprint(prefix, "-", writer, "-", i)
				if s.PutRegistration(ctx, registration(invitation.User(user), "phone", user, 0)) != nil {
					return
				}
				acknowledged(user)
			}
		})
	}
	running.Wait()
}

func checkRegistered(t *testing.T, s *sqlstore.Store, users []string) {
	t.Helper()
	for _, user := range users {
		if tokens(t, s, invitation.User(user)) != user {
			t.Errorf("the registration of %s was acknowledged and is lost", user)
		}
	}
	t.Logf("checked %d acknowledged registrations", len(users))
}

// TestWriter is the process that testKilledWriter kills.
func TestWriter(t *testing.T) {
	location := os.Getenv("TEST_WRITER_STORE")
	if location == "" {
		t.Skip("only another test runs this one")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	prefix := os.Getenv("TEST_WRITER_PREFIX")
	register(ctx, testdb.SQL(testdb.Open(t, location)), prefix, func(user string) { fmt.Println("ack", user) })
}

func testKilledWriter(t *testing.T, d database) {
	var acknowledged []string
	for round := range 5 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestWriter$")
		cmd.Env = append(os.Environ(), "TEST_WRITER_STORE="+d.location, fmt.Sprint("TEST_WRITER_PREFIX=", round))
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		killAt := len(acknowledged) + 1 + 37*round
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if user, ok := strings.CutPrefix(lines.Text(), "ack "); ok {
				if acknowledged = append(acknowledged, user); len(acknowledged) == killAt {
					must(t, cmd.Process.Kill())
				}
			}
		}
		if err := cmd.Wait(); err == nil || len(acknowledged) < killAt {
			t.Fatalf("round %d: the writer has ended by itself: %v", round, err)
		}
	}
	checkRegistered(t, d.open(t), acknowledged)
}

// The store also has to reconnect to the server by itself.
func testKilledServer(t *testing.T, d database) {
	s := d.open(t)
	var acknowledged []string
	for round := range 2 {
		acks := make(chan string, 100_000)
		go func() {
			defer close(acks)
			register(t.Context(), s, fmt.Sprint(round), func(user string) { acks <- user })
		}()
		killAt := len(acknowledged) + 100
		for user := range acks {
			if acknowledged = append(acknowledged, user); len(acknowledged) == killAt {
				d.server.Kill()
			}
		}
		if len(acknowledged) < killAt {
			t.Fatal("the writers have failed before the server was killed")
		}
		if s.Check(t.Context()) == nil {
			t.Error("the check passes without a server")
		}
		d.server.Start()
		for deadline := time.Now().Add(time.Minute); s.Check(t.Context()) != nil; {
			if time.Now().After(deadline) {
				t.Fatal(s.Check(t.Context()))
			}
		}
	}
	checkRegistered(t, s, acknowledged)
}
