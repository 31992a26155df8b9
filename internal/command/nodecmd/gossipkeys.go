package nodecmd

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
)

// gossipKeys reloads the file of gossip keys while the node runs.
type gossipKeys struct {
	settings *clusterSettings
	node     *ringfleet.Node
	source   *filereload.Source[[][]byte] // nil until the file was valid once
	inUse    [][]byte                     // the node's keys; the first key encrypts
	forced   bool                         // set while SIGHUP is handled
	logger   *slog.Logger
}

// errKeyInUse is why a changed file is ignored.
var errKeyInUse = errors.New("the file lacks the key that encrypts now, and other nodes may still use it: " +
	"add the new key below it first, and remove it last; SIGHUP loads the file anyway")

// followGossipKeys returns nil for a node without a file of keys. The caller calls reloadIfChanged at an interval, from
// one goroutine.
func (s *settings) followGossipKeys(node *ringfleet.Node) *gossipKeys {
	if s.node.Cluster == nil || s.cluster.keysFile == "" {
		return nil
	}
	k := &gossipKeys{settings: &s.cluster, node: node, inUse: s.node.Cluster.GossipKeys, logger: s.node.Logger}
	if err := k.open(); err != nil { // the file has changed since the settings were read
		k.logger.Error("gossip key reload failed: keeping the previous keys", "error", err)
	}
	return k
}

// load sets the node's keys to those in the file.
func (k *gossipKeys) load() ([][]byte, error) {
	keys, err := k.settings.keys()
	if err != nil {
		return nil, err
	}
	if !k.forced && !slices.ContainsFunc(keys, func(key []byte) bool {
		return slices.Equal(key, k.inUse[0])
	}) && !k.isAlone() {
		return nil, errKeyInUse
	}
	if err := k.node.SetGossipKeys(keys); err != nil {
		return nil, err
	}
	k.inUse = keys
	return keys, nil
}

// isAlone reports whether there is no other node that a change of key could disconnect.
func (k *gossipKeys) isAlone() bool {
	status := k.node.Status().Cluster
	return status == nil || len(status.Members) <= 1
}

// reloadIfChanged reads the file if it has changed.
func (k *gossipKeys) reloadIfChanged() {
	if k.source != nil {
		k.source.Get()
		return
	}
	_ = k.open() // the error was already logged, and SIGHUP logs it again
}

func (k *gossipKeys) open() (err error) {
	k.source, err = filereload.New("gossip keys", k.logger, k.load, k.settings.keysFile)
	return err
}

// forceReload reads the file, and accepts it even if it lacks the key that is in use.
func (k *gossipKeys) forceReload() (keys int, err error) {
	k.forced = true
	defer func() { k.forced = false }()
	if k.source == nil {
		err = k.open()
	} else {
		err = k.source.Reload()
	}
	return len(k.inUse), err
}

// gossipKeysInterval is the time between two checks of the file.
const gossipKeysInterval = 2 * time.Second
