package spool

import (
	"errors"
	"fmt"
	"os"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// Origin has the settings of the process that writes a file. They decide which later process takes the file.
type Origin struct {
	Node       string `json:"node"`
	Address    string `json:"address"` // for clients, as it is configured
	Deployment string `json:"deployment"`
	Cluster    string `json:"cluster"`
	Store      string `json:"store"` // without a password
}

// whyNot returns why a process with the settings o must not take a file, or nil if it may.
//
// A mistyped deployment id looks exactly like the id of a staging node, so the id cannot decide. The address tells the
// nodes of one machine apart, even if they all have the default name. A node whose store and owner have both changed
// has become part of another deployment. A mistyped name of an SQLite file gives a new store that accepts any node, so
// the records for an SQLite file that exists go only to that file.
func (o Origin) whyNot(writer Origin) error {
	sameOwner := o.Deployment == writer.Deployment && o.Cluster == writer.Cluster
	sameStore := o.Store == writer.Store
	switch {
	case o.Node != writer.Node:
		return errors.New(setting.Text("a node with {Name} %q has written it", writer.Node))
	case sameOwner && sameStore:
		return nil
	case o.Address != writer.Address:
		return errors.New(setting.Text("a node with {ClientAddress} %q, {DeploymentID} %q and the store %s has written it",
			writer.Address, writer.Deployment, writer.Store))
	case !sameStore && exists(writer.Store):
		return fmt.Errorf("it was written for the store %s", writer.Store)
	case !sameOwner && !sameStore:
		return errors.New(setting.Text("a node with {DeploymentID} %q, the cluster %q and the store %s has written it",
			writer.Deployment, writer.Cluster, writer.Store))
	}
	return nil
}

// mayShareUsers reports whether two processes may belong to one deployment, although one setting is wrong.
func (o Origin) mayShareUsers(writer Origin) bool {
	sameOwner := o.Deployment == writer.Deployment && o.Cluster == writer.Cluster
	return sameOwner || o.Store == writer.Store
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
