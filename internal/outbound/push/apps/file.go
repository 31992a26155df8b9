package apps

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/ringfleet/ringfleet/internal/sys/files/redact"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
	"github.com/ringfleet/ringfleet/push"
)

// entry is one app in the file.
type entry struct {
	Name           string        `yaml:"name"`
	Provider       push.Provider `yaml:"provider"`
	KeyFile        string        `yaml:"key-file"`
	CAFile         string        `yaml:"ca-file"`
	KeyID          string        `yaml:"key-id"`
	TeamID         string        `yaml:"team-id"`
	BundleID       string        `yaml:"bundle-id"`
	ReactNative    bool          `yaml:"react-native"`
	Environment    string        `yaml:"environment"`
	SandboxKeyFile string        `yaml:"sandbox-key-file"`
	SandboxKeyID   string        `yaml:"sandbox-key-id"`
	URL            string        `yaml:"url"`
	SandboxURL     string        `yaml:"sandbox-url"`
	Project        string        `yaml:"project"`
	Subject        string        `yaml:"subject"`
	Hosts          []string      `yaml:"hosts"`

	DefaultCredentials bool `yaml:"default-credentials"`
}

var (
	commonKeys = []string{"name", "provider", "key-file", "ca-file"}
	appleKeys  = []string{
		"key-id", "team-id", "bundle-id", "environment", "sandbox-key-file", "sandbox-key-id", "url", "sandbox-url",
	}
	providerKeys = map[push.Provider][]string{
		push.ProviderAPNsVoIP:  append([]string{"react-native"}, appleKeys...),
		push.ProviderAPNsAlert: appleKeys,
		push.ProviderFCM:       {"project", "url", "default-credentials"},
		push.ProviderWebPush:   {"subject", "hosts"},
	}
)

// ReadFile returns the checked apps of a YAML file, whose format is in docs/operators/push.md. It also reads the key
// files. Their names are relative to the folder of the file.
func ReadFile(name string) ([]push.App, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	// The shape is checked before decoding, because the decoder's errors quote the file, which may be a key by mistake.
	var top []*yaml.Node
	if len(document.Content) == 1 && document.Content[0].Kind == yaml.MappingNode {
		top = document.Content[0].Content
	}
	if len(top) != 2 || top[0].Value != "apps" || top[1].Kind != yaml.SequenceNode || len(top[1].Content) == 0 {
		return nil, fmt.Errorf(`%s: want only the key "apps", with a list of apps that name their key files`, name)
	}
	var apps []push.App
	for _, node := range top[1].Content {
		app, err := readApp(node, filepath.Dir(name))
		if err == nil && slices.ContainsFunc(apps, func(a push.App) bool { return a.Name == app.Name }) {
			err = fmt.Errorf("two apps have the name %q", app.Name)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, node.Line, err)
		}
		apps = append(apps, app)
	}
	return apps, nil
}

func readApp(node *yaml.Node, folder string) (push.App, error) {
	e, err := decode(node)
	if err != nil {
		return push.App{}, err
	}
	var key []byte
	if e.KeyFile != "" || !e.DefaultCredentials {
		if key, err = readKey(folder, "key-file", e.KeyFile); err != nil {
			return push.App{}, err
		}
	}
	app := push.App{Name: e.Name}
	switch e.Provider {
	case push.ProviderFCM:
		app.FCM = &push.FCM{ServiceAccount: key, Project: e.Project, URL: e.URL, DefaultCredentials: e.DefaultCredentials}
	case push.ProviderWebPush:
		app.WebPush = &push.WebPush{Key: key, Subject: e.Subject, Hosts: e.Hosts}
	default:
		if app.APNs, err = e.apns(folder, key); err != nil {
			return push.App{}, err
		}
	}
	if e.CAFile != "" {
		if app.RootCAs, err = readRoots(folder, e.CAFile); err != nil {
			return push.App{}, err
		}
	}
	return app, app.Check()
}

// decode returns the entry of a node, or an error if the node has a key that its provider does not use.
func decode(node *yaml.Node) (entry, error) {
	var e entry
	var present map[string]any
	if err := node.Decode(&present); err != nil {
		return e, fmt.Errorf("want an app with name, provider and key-file: %w", err)
	}
	if err := node.Decode(&e); err != nil {
		return e, err
	}
	own, known := providerKeys[e.Provider]
	if !known {
		return e, fmt.Errorf("provider is %q: want apns-voip, apns-alert, fcm or webpush", e.Provider)
	}
	allowed := slices.Concat(commonKeys, own)
	for key := range present {
		if !slices.Contains(allowed, key) {
			return e, fmt.Errorf("provider %s has no key %q: want %s", e.Provider, key, strings.Join(allowed, ", "))
		}
	}
	return e, nil
}

func (e entry) apns(folder string, key []byte) (*push.APNs, error) {
	config := &push.APNs{
		VoIP: e.Provider == push.ProviderAPNsVoIP, TeamID: e.TeamID, BundleID: e.BundleID, ReactNative: e.ReactNative,
		Production: push.APNsEnvironment{Key: key, KeyID: e.KeyID, URL: e.URL},
		// A test that replaces one address must not reach Apple at the other.
		Sandbox: push.APNsEnvironment{Key: key, KeyID: e.KeyID, URL: cmp.Or(e.SandboxURL, e.URL)},
	}
	separate := e.SandboxKeyFile != "" || e.SandboxKeyID != ""
	var err error
	switch environment := cmp.Or(e.Environment, "both"); {
	case environment == "both" && separate:
		config.Sandbox.KeyID = e.SandboxKeyID
		config.Sandbox.Key, err = readKey(folder, "sandbox-key-file", e.SandboxKeyFile)
	case environment == "both":
	case environment != "production" && environment != "sandbox":
		err = fmt.Errorf("environment is %q: want production, sandbox or both", environment)
	case separate:
		err = errors.New("sandbox-key-file and sandbox-key-id are for the environment both: use key-file and key-id")
	case environment == "production":
		config.Sandbox = push.APNsEnvironment{}
	default:
		config.Production = push.APNsEnvironment{}
	}
	return config, err
}

// readKey reads the file that a setting names.
func readKey(folder, setting, name string) ([]byte, error) {
	switch {
	case name == "":
		return nil, fmt.Errorf("%s is missing", setting)
	case redact.IsPastedKey(folder, name):
		return nil, fmt.Errorf("%s %w", setting, redact.ErrPastedKey)
	case !filepath.IsAbs(name):
		name = filepath.Join(folder, name)
	}
	data, err := textfile.ReadBytes(name)
	if err == nil && len(data) == 0 {
		err = fmt.Errorf("%s: %w", name, textfile.ErrEmpty)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	return data, nil
}

// readRoots returns the system's certificate authorities together with those in a file. A private push server then
// works alongside the push services of the browsers.
func readRoots(folder, name string) (*x509.CertPool, error) {
	data, err := readKey(folder, "ca-file", name)
	if err != nil {
		return nil, err
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if text, err := textfile.Decode(data); err != nil || !pool.AppendCertsFromPEM([]byte(text)) {
		return nil, fmt.Errorf("ca-file: %s has no certificate in PEM", name)
	}
	return pool, nil
}
