package nodecmd

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
)

func production(t *testing.T, args ...string) []string {
	t.Helper()
	secret := writeFile(t, "secret", strings.Repeat("s", 32))
	return append([]string{"--auth", "jwt", "--token-secret-file", secret}, args...)
}

// TestTheCommandHasTheDefaultsOfConfig compares all numbers and durations, so it covers those that are added later.
func TestTheCommandHasTheDefaultsOfConfig(t *testing.T) {
	s, err := parse([]string{
		"--may-invite-url", "http://127.0.0.1:1", "--may-invite-secret-file",
		writeFile(t, "secret", "whsec_"+gossipKey('k', 32)),
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	got, want := reflect.ValueOf(s.node.WithDefaults()), reflect.ValueOf(ringfleet.Config{}.WithDefaults())
	for field := range got.Type().Fields() {
		a, b := got.FieldByIndex(field.Index), want.FieldByIndex(field.Index)
		isLimits := field.Name == "UserLimits" || field.Name == "Timers" || field.Name == "SingleDevice"
		if (a.CanInt() || isLimits) && !a.Equal(b) {
			t.Errorf("%s is %v in the command, and %v in Config", field.Name, a, b)
		}
	}
}

func TestAProductionNodeRunsAloneAndHasAStore(t *testing.T) {
	t.Chdir(t.TempDir())
	s, err := parse(production(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	if s.node.Cluster != nil {
		t.Error("the node gossips without a key, so a development node can join it")
	}
	if s.node.Store == nil || filepath.Base(testdb.SQL(s.node.Store).Name()) != "ringfleet.db" {
		t.Errorf("the store is %v", s.node.Store)
	}
	if files, err := os.ReadDir("."); len(files) > 0 || err != nil {
		t.Errorf("reading the settings has made the files %v: %v", files, err)
	}
}

func TestAnUnsafeProductionNodeNamesItsWaysOut(t *testing.T) {
	keys := writeFile(t, "keys", gossipKey('k', 32))
	for args, waysOut := range map[string][2]string{
		"--join 127.0.0.1:1 --store off":          {"gossip-keys-file", "insecure-cluster"},
		"--gossip-address 127.0.0.1:0":            {"gossip-keys-file", "insecure-cluster"},
		"--gossip-keys-file " + keys:              {"store to a database", "store to off"},
		"--insecure-cluster --store off":          {"ticket-keys-file", "gossip-keys-file"},
		"--store postgres://127.0.0.1:1/calls":    {"deployment-id", "SQLite"},
		"--api-address 127.0.0.1:0":               {"api-tokens-file", "no address"},
		"--spool-dir " + keys + ".missing":        {"spool-dir", "does not exist"},
		"--token-jwks-url https://issuer.example": {"token-issuer", "public key"},
	} {
		_, err := parse(production(t, strings.Fields(args)...), nil)
		if text := fmt.Sprint(err); !strings.Contains(text, waysOut[0]) || !strings.Contains(text, waysOut[1]) {
			t.Errorf("%s: got %v, want %q", args, err, waysOut)
		}
	}
}

func TestASettingThatIsGoneFails(t *testing.T) {
	for _, name := range []string{
		"admin-token-file", "api-cert-file", "api-key-file", "drain-spread", "events-unsent", "expiry-warning",
		"frame-burst", "frame-rate", "max-delay", "max-frame", "peer-ca-file", "peer-cert-file", "peer-key-file",
		"reconnect-spread", "token-expiry-warning", "token-jwks-keep", "token-jwks-refresh", "token-public-keys",
	} {
		_, err := parse([]string{"--config", writeFile(t, "settings", name+" 1\n")}, nil)
		if !strings.Contains(fmt.Sprint(err), name) || !strings.Contains(fmt.Sprint(err), "no setting") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
