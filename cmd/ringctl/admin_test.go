package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
)

// TestAcceptMembers: the node needs an admin token of the right scope.
func TestAcceptMembers(t *testing.T) {
	dir := t.TempDir()
	secret := strings.Repeat("0123456789abcdef", 4)
	tokens, mine := filepath.Join(dir, "tokens"), filepath.Join(dir, "mine")
	for file, text := range map[string]string{tokens: "ops operate " + secret + "\n", mine: secret + "\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	clustered := &ringfleet.ClusterConfig{PeerAddress: "127.0.0.1:0", GossipAddress: "127.0.0.1:0"}
	for _, tt := range []struct {
		cluster *ringfleet.ClusterConfig
		token   []string
		status  int
		says    string
	}{
		{clustered, []string{"--token", mine}, exitOK, "has accepted the members"},
		{clustered, nil, exitError, "scope operate"},
		{nil, []string{"--token", mine}, exitError, "the node is in no cluster"},
	} {
		node, err := ringfleet.Start(ringfleet.Config{
			AdminAddress: "127.0.0.1:0", AdminTokenFile: tokens, Cluster: tt.cluster,
			Authenticator: auth.Development{},
		})
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		args := append([]string{"accept-members", "--admin", "http://" + node.AdminAddress().String()}, tt.token...)
		if status := run(t.Context(), args, strings.NewReader(""), &out, &out); status != tt.status ||
			!strings.Contains(out.String(), tt.says) {
			t.Errorf("%v: status %d, %s; want %d and %q", tt.token, status, &out, tt.status, tt.says)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_ = node.Shutdown(ctx) // an error does not matter
		cancel()
	}
}
