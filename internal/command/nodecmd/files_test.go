package nodecmd

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
)

// savedFile is a kind of file that a setting names.
type savedFile struct {
	text  string
	args  string                  // with FILE in place of the path
	value bool                    // it has a single value, which may be in quotes
	check func(s *settings) error // checks that the settings use the file's content
}

// login returns whether the node accepts a token.
func login(token string) func(*settings) error {
	return func(s *settings) error {
		_, err := s.node.Authenticator.Authenticate(context.Background(), auth.Request{Token: token})
		return err
	}
}

func want(what string, ok bool) error {
	if ok {
		return nil
	}
	return fmt.Errorf("%s is not as in the file", what)
}

func savedFiles(t *testing.T) map[string]savedFile {
	t.Helper()
	claims := jwt.MapClaims{"aud": "ringfleet", "sub": "alice", "exp": time.Now().Add(time.Hour).Unix()}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	sign := func(method jwt.SigningMethod, key any) string {
		token, err := jwt.NewWithClaims(method, claims).SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	set, err := json.MarshalIndent(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{KeyID: "1", Key: public}}}, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	secret, key := strings.Repeat("s", 32), strings.Repeat("k", 32)
	hook := writeFile(t, "secret", firstSecret)
	tls := testcert.PeerFlags(t, "ringfleet-node")
	pem, err := os.ReadFile(tls[1])
	if err != nil {
		t.Fatal(err)
	}
	return map[string]savedFile{
		"token secret": {
			secret + "\n", "--auth jwt --token-secret-file FILE", true, login(sign(jwt.SigningMethodHS256, []byte(secret))),
		},
		"public key": {
			publicPEM(t, public), "--auth jwt --token-public-keys-file FILE", false,
			login(sign(jwt.SigningMethodEdDSA, private)),
		},
		"key set": {
			string(set) + "\n", "--auth jwt --token-public-keys-file FILE", false, login(sign(jwt.SigningMethodEdDSA, private)),
		},
		"gossip keys": {
			"# new, old\n" + gossipKey('n', 32) + gossipKey('o', 16), "--gossip-keys-file FILE", false, func(s *settings) error {
				keys := s.node.Cluster.GossipKeys
				return want("the gossip's keys", len(keys) == 2 && string(keys[0]) == strings.Repeat("n", 32) && len(keys[1]) == 16)
			},
		},
		"webhook secrets": {
			firstSecret + "\n" + secondSecret + "\n", "--webhook-url http://127.0.0.1:1 --webhook-secret-file FILE", false,
			func(s *settings) error {
				return want("the webhook", len(s.node.Events.Sinks) == 1)
			},
		},
		"webhooks": {
			`[{"name": "push", "url": "http://127.0.0.1:1", "secret_file": "` + hook + `",` + "\n" +
				`"events": ["close"], "batch": 7}]` + "\n",
			"--webhooks-file FILE", false, func(s *settings) error {
				sinks := s.node.Events.Sinks
				return want("the webhook", len(sinks) == 1 && sinks[0].Name == "push" && sinks[0].Batch == 7 &&
					len(sinks[0].Kinds) == 1)
			},
		},
		"links' key": {
			base64.StdEncoding.EncodeToString([]byte(key)) + "\n", "--links-url http://127.0.0.1:1 --links-key-file FILE", true,
			func(s *settings) error { return want("the key", string(s.node.Events.Links.Key) == key) },
		},
		"admin tokens": {adminTokens, "--admin-tokens-file FILE", false, func(s *settings) error {
			return s.node.Check()
		}},
		"API tokens": {"push read " + boss + "\n", "--api-tokens-file FILE", false, func(s *settings) error {
			return want("the API", s.node.API != nil)
		}},
		"certificate": {
			string(pem), strings.Join(tls, " ") + " --peer-tls-cert-file FILE", false,
			func(s *settings) error { return want("the certificate", s.node.Cluster.TLS != nil) },
		},
		"settings": {
			"# of the node\nexpire 7s\nname n\ndevice-policy multi\nevents-content\n", "--config FILE", false,
			func(s *settings) error {
				return want("the settings",
					s.node.Timers.Expire == 7*time.Second && s.node.Name == "n" && s.policy == "multi" && s.events.content)
			},
		},
	}
}

// TestSavedFiles: files are read alike in every encoding, and with any line ends.
func TestSavedFiles(t *testing.T) {
	for kind, f := range savedFiles(t) {
		all := forms.Files()
		if f.value {
			all = forms.Values()
		}
		for form, as := range all {
			s, err := parse(strings.Fields(strings.ReplaceAll(f.args, "FILE", writeFile(t, "saved", as(f.text)))), nil)
			if err == nil {
				err = f.check(s)
			}
			if err != nil {
				t.Errorf("%s, %s: %v", kind, form, err)
			}
		}
		for cause, text := range map[string]string{
			"not a text file": "PK\x03\x04" + f.text,
			"empty|no key|0 tokens|has 0 keys|no certificate|too short|has no certificate": "",
		} {
			if kind == "settings" && text == "" {
				continue // same as the defaults
			}
			if strings.Contains(f.args, "--token-secret-file FILE") && text != "" {
				continue // any bytes can be this secret
			}
			_, err := parse(strings.Fields(strings.ReplaceAll(f.args, "FILE", writeFile(t, "saved", text))), nil)
			if err == nil || !slices.ContainsFunc(strings.Split(cause, "|"), func(c string) bool {
				return strings.Contains(err.Error(), c)
			}) {
				t.Errorf("%s: %v, want that it is %s", kind, err, cause)
			}
		}
	}
}

// TestBinarySecret: a secret of random bytes is used as it is, even if it begins or ends like text.
func TestBinarySecret(t *testing.T) {
	for _, begin := range []string{"\xff\xfe", "\xef\xbb\xbf", " ", `"`, "\x00"} {
		secret := begin + strings.Repeat("\x80\x01", 16) + `" `
		s, err := parse([]string{"--auth", "jwt", "--token-secret-file", writeFile(t, "secret", secret+"\n")}, nil)
		if err != nil {
			t.Errorf("%q: %v", secret, err)
			continue
		}
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"aud": "ringfleet",
			"sub": "a", "exp": time.Now().Add(time.Hour).Unix(),
		}).SignedString([]byte(secret))
		if err != nil {
			t.Fatal(err)
		}
		if err := login(token)(s); err != nil {
			t.Errorf("%q: %v", secret, err)
		}
	}
}
