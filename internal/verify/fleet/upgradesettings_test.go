package fleet_test

import (
	"context"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// This file has the settings that [TestUpgradeAndBack] starts from, and the operator's steps.

// An installation is how an operator has set up the previous release.
type installation struct {
	// settings returns the flags of all nodes, except for the cluster, the store and the webhook.
	settings func(*testing.T) []string
	// steps are the flags that the operator adds on the previous release, before the first new node.
	steps []string
	// claimsStore says that the operator then confirms, at one node, that the database is this deployment's.
	claimsStore bool
	// rollback has the flags that the operator adds when a node returns to the previous release.
	rollback []string
}

var installations = map[string]installation{
	"defaults": {
		settings:    keysOnly,
		steps:       []string{"--deployment-id", "production"},
		claimsStore: true,
		// The new nodes keep a history, and save waiting events in the store. Only a node with a history delivers these.
		rollback: []string{"--history-retention", "30d"},
	},
	"init": {settings: settingsOfInit},
}

// keysOnly returns the least settings of a production node.
func keysOnly(t *testing.T) []string {
	t.Helper()
	public, _ := signingKeyPEM(t)
	return []string{
		"--auth", "jwt", "--token-public-keys-file", fileWith(t, public),
		"--api-tokens-file", fileWith(t, "backend * "+apiToken),
	}
}

// onlyForOneServer matches the lines of init that a cluster on loopback cannot use. The tokens of the operator address
// are among them, because the fleet reads /status without a token.
var onlyForOneServer = regexp.MustCompile(`(?m)^(\S+-address|acme-\S+|relay-\S+|turn-\S+|admin-\S+|store) .*\n`)

// settingsOfInit runs init of the previous release, and adds the keys of this test to the files that it has written.
func settingsOfInit(t *testing.T) []string {
	t.Helper()
	folder := t.TempDir()
	runs(t, builtOlder(t).Path("node"), "init", "--domain", "calls.example.com", "--folder", folder)
	public, _ := signingKeyPEM(t)
	for name, more := range map[string]string{"tokens.pem": public, "api-tokens": "test * " + apiToken + "\n"} {
		file := filepath.Join(folder, "node", name)
		check(t, os.WriteFile(file, []byte(read(t, file)+more), 0o600))
	}
	settings := onlyForOneServer.ReplaceAllString(read(t, filepath.Join(folder, "node", "settings")), "")
	return []string{"--config", fileWith(t, settings)}
}

// gossipArgs returns the flags of nodes that share a gossip key.
func gossipArgs(t *testing.T) []string {
	t.Helper()
	return []string{"--gossip-keys-file", fileWith(t, base64.StdEncoding.EncodeToString([]byte(strings.Repeat("G", 32))))}
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	write(t, file, text)
	return file
}

// prepare takes the operator's steps on the previous release, one node at a time.
func (u *upgrade) prepare(i installation) {
	u.Helper()
	if i.steps == nil {
		return
	}
	restart := func(n *fleet.Node, args []string) {
		u.drain(n)
		u.start(n, fleet.StartOptions{Args: args})
	}
	for _, n := range u.Nodes() {
		restart(n, i.steps)
	}
	if n := u.Nodes()[0]; i.claimsStore {
		restart(n, slices.Concat(i.steps, u.askedConfirmation(n)))
	}
}

var confirmation = regexp.MustCompile(`(--history-confirm) ([^\s"]+)`)

// askedConfirmation returns the flag that a node's warning about a store without an owner names.
func (u *upgrade) askedConfirmation(n *fleet.Node) (flag []string) {
	u.Helper()
	check(u.T, fleet.Until(within(u.T, limit), func(context.Context) error {
		lines, err := n.Log().Lines("store has no owner")
		match := confirmation.FindStringSubmatch(strings.Join(lines, "\n"))
		if match == nil {
			return errors.Join(err, errors.New("the node has not asked for a confirmation"))
		}
		flag = match[1:]
		return nil
	}))
	return flag
}
