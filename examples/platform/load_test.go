//go:build unix

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/loadtest/generator"
)

// loadtest is the main function of the platform's load generator.
func loadtest(ctx context.Context) {
	carrier := func(c generator.Connection) client.Carrier {
		return &client.Tunneled{Open: func(ctx context.Context) (client.Tunnel, error) {
			return openTunnel(ctx, c.Target, c.Token)
		}}
	}
	os.Exit(generator.CommandWith(ctx, carrier, os.Args[1:], os.Stdout, os.Stderr))
}

func TestLoadThroughTheChatSocket(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	file := filepath.Join(t.TempDir(), "users.csv")
	load := exec.CommandContext(ctx, os.Args[0], "--users-file", file, "--workers", "2", "--calls", "100", "--seed", "1",
		"--mix", "accept=5,refuse=1,offline=1,late=1,busy=1,talk=1", "--fail-if", "calls < 100")
	d := new(deployment)
	for i := range d.processes {
		d.start(ctx, t, i)
		load.Args = append(load.Args, "--target", "ws://"+d.processes[i].Load().address+"/chat")
	}
	users := []byte("user,token\n")
	for i := range 60 {
		user := fmt.Sprint("tester-", i)
		users = fmt.Appendf(users, "%s,%s\n", user, d.signIn(ctx, t, user))
	}
	check(t, os.WriteFile(file, users, 0o600))
	load.Args = append(load.Args, "--allow-reconnects") // the chat closes a socket to move its device
	load.Env, load.Stdout, load.Stderr = append(os.Environ(), "TEST_LOAD=1"), t.Output(), t.Output()
	check(t, load.Run())
}
