package ringfleet

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/kept"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// This file gives a node what it needs to outlast a restart: a store, that store's owner, and a key for tickets.

const (
	// ticketKeyFile is in SpoolDir. It has the format of the command's setting ticket-keys-file.
	ticketKeyFile = "ringfleet.ticket-key"

	// A development node has a key and an id that everybody knows, because everybody may log in as any user there.
	developmentTicketKey    = "the ticket key of development nodes"
	developmentDeploymentID = "development"
)

// checkRestart returns an error for each thing that a production node would lose in a restart.
func (c Config) checkRestart() error {
	if !c.isProduction() {
		return nil
	}
	var m mistakes
	m.want(c.Store != nil || c.NoStore, "{Store} is not set, so a restart of all nodes would lose bills, missed calls, "+
		"do-not-disturb and logouts: set {Store} to a database, or set {NoStore}")
	if c.Store != nil && c.storeFile() == "" {
		m.want(c.DeploymentID != "", "{DeploymentID} is not set, so staging could use this database and ring your users' "+
			"phones: give all nodes the same {DeploymentID} (an id: openssl rand -hex 8), or use an SQLite file")
	}
	switch {
	case c.hasTicketSecret():
	case c.Cluster != nil:
		m.want(false, "the nodes have no key for the tickets of calls, so a call would lose its members and its time limit "+
			"when a node stops: give all nodes the same {TicketKeys} or {Cluster.GossipKeys}")
	default:
		m.want(c.SpoolDir != "", "the node has no key for the tickets of calls, so a call would lose its members and its "+
			"time limit in a restart: set {TicketKeys}, or set {SpoolDir} to a directory in which the node can keep a key")
	}
	return errors.Join(m...)
}

// hasTicketSecret reports whether the configuration has a secret from which the node derives the keys for tickets.
func (c Config) hasTicketSecret() bool {
	hasGossipKeys := c.Cluster != nil && len(c.Cluster.GossipKeys) > 0
	return len(c.TicketKeys) > 0 || hasGossipKeys || c.Events.Links != nil
}

// ownTicketKey returns the key for a node without hasTicketSecret. It may create a file.
func (c Config) ownTicketKey() ([]byte, error) {
	if c.isDevelopment() {
		return []byte(developmentTicketKey), nil
	}
	fresh := make([]byte, 32)
	_, _ = rand.Read(fresh) // it never fails
	if c.Cluster != nil || c.SpoolDir == "" {
		return fresh, nil // only a test gets here, because checkRestart rejects such a node
	}
	path := filepath.Join(c.SpoolDir, ticketKeyFile)
	text, err := kept.Value(path, base64.StdEncoding.EncodeToString(fresh))
	if err != nil {
		return nil, setting.Errorf("ringfleet", "cannot keep a key for the tickets of calls: %w: "+
			"set {SpoolDir} to a directory that the node may write to, or set {TicketKeys}", err)
	}
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(key) < minTicketKey {
		return nil, fmt.Errorf("ringfleet: %s has no key: restore the file, or delete it to get a new key", path)
	}
	return key, nil
}

// deploymentID returns the id with which the node uses its store. It may create a file.
func (c Config) deploymentID() (string, error) {
	file := c.storeFile()
	if file != "" && !isDirectory(filepath.Dir(file)) {
		return "", setting.Errorf("ringfleet", "{Store}: the directory of %s does not exist", file)
	}
	if c.DeploymentID != "" || file == "" {
		return cmp.Or(c.DeploymentID, developmentDeploymentID), nil
	}
	path := deploymentIDFile(file)
	id, err := kept.Value(path, rand.Text())
	if err != nil {
		return "", setting.Errorf("ringfleet", "cannot keep the id of this deployment beside the database: %w: "+
			"set {Store} to a file in a directory that the node may write to", err)
	}
	if !validDeploymentID.MatchString(id) {
		return "", setting.Errorf("ringfleet", "%s has no id: restore the file, or set {DeploymentID}", path)
	}
	return id, nil
}

// deploymentIDFile returns the file with the id for an SQLite file. People copy a database with the patterns
// ringfleet.db* and *.db. The name matches neither, so that a test server with such a copy rings no real phone.
func deploymentIDFile(database string) string {
	directory, name := filepath.Split(database)
	return filepath.Join(directory, "deployment-id."+strings.TrimSuffix(name, filepath.Ext(name)))
}

// withKeptValues returns c with the ticket key and the deployment id that the node makes for itself.
func (c Config) withKeptValues() (_ Config, err error) {
	if c.Store != nil {
		if c.DeploymentID, err = c.deploymentID(); err != nil {
			return c, err
		}
	}
	if c.hasTicketSecret() {
		return c, nil
	}
	key, err := c.ownTicketKey()
	c.TicketKeys = [][]byte{key}
	return c, err
}
