package membership

import (
	"errors"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// gossipName returns a node's name in the gossip, which is different for each start.
func gossipName(name string, boot uint64) string {
	return name + "@" + strconv.FormatUint(boot, 16)
}

// place identifies the cluster of a node.
type place struct{ cluster, namespace string }

func (c *Config) place() place { return place{c.Cluster, c.Namespace} }

// encodeMeta returns a node's metadata for the gossip.
func encodeMeta(in place, m cluster.Member) ([]byte, error) {
	data, err := proto.Marshal(&peerpb.NodeMeta{
		Cluster:        in.cluster,
		Namespace:      in.namespace,
		Name:           m.Name,
		Boot:           m.Boot,
		PeerAddress:    m.Peer,
		GatewayAddress: m.Gateway,
		MinVersion:     cluster.ProtocolVersion,
		MaxVersion:     cluster.ProtocolVersion,
		Shards:         invitation.Shards,
		Lifecycle:      peerpb.Lifecycle(m.Lifecycle),
		Build:          m.Build,
		Zone:           m.Zone,
		Features:       uint64(m.Features),
	})
	if err == nil && len(data) > maxMeta {
		err = fmt.Errorf("%d bytes; at most %d", len(data), maxMeta)
	}
	if err != nil {
		return nil, fmt.Errorf("membership: encode this node's metadata: %w", err)
	}
	return data, nil
}

// errRefused is wrapped by the errors about rejected nodes.
var errRefused = errors.New("membership: not let in")

// refusal is the error about a rejected node. cause is the same for all nodes that are rejected for the same reason.
type refusal struct{ cause, text string }

func (r *refusal) Error() string { return errRefused.Error() + ": " + r.text }
func (r *refusal) Unwrap() error { return errRefused }

func refuse(cause, format string, args ...any) error {
	return &refusal{cause, fmt.Sprintf(format, args...)}
}

// decodeMeta decodes a node's metadata. The error is a *refusal.
func decodeMeta(in place, gossip, address string, data []byte) (cluster.Member, error) {
	var meta peerpb.NodeMeta
	if len(data) == 0 || len(data) > maxMeta || proto.Unmarshal(data, &meta) != nil {
		return cluster.Member{}, refuse("meta", "its metadata is invalid")
	}
	m := cluster.Member{
		Name:      meta.GetName(),
		Boot:      meta.GetBoot(),
		Peer:      meta.GetPeerAddress(),
		Gateway:   meta.GetGatewayAddress(),
		Gossip:    address,
		Lifecycle: cluster.Lifecycle(meta.GetLifecycle()),
		Build:     meta.GetBuild(),
		Zone:      meta.GetZone(),
		Features:  cluster.Features(meta.GetFeatures()),
	}
	switch {
	case meta.GetCluster() != in.cluster:
		return m, refuse("cluster", "it belongs to cluster %q, this node to %q", meta.GetCluster(), in.cluster)
	case meta.GetNamespace() != in.namespace && meta.GetNamespace() != "" && in.namespace != "":
		return m, refuse("cluster", "it belongs to cluster %q in the namespace %q, but this node is in %q",
			meta.GetCluster(), meta.GetNamespace(), in.namespace)
	case meta.GetShards() != invitation.Shards:
		return m, refuse("shards", "it has %d shards, this node has %d", meta.GetShards(), invitation.Shards)
	case meta.GetMinVersion() > cluster.ProtocolVersion || meta.GetMaxVersion() < cluster.ProtocolVersion:
		return m, refuse("version",
			"it speaks versions %d to %d of the peer protocol, this node speaks %d: docs/upgrading.md has the way from one "+
				"to the other",
			meta.GetMinVersion(), meta.GetMaxVersion(), cluster.ProtocolVersion)
	case m.Name == "" || len(m.Name) > MaxName || gossipName(m.Name, m.Boot) != gossip:
		return m, refuse("name", "its name is %q, in the gossip it is %q", m.Name, gossip)
	case meta.GetLifecycle() < 0 || m.Lifecycle > cluster.Left:
		return m, refuse("lifecycle", "its lifecycle %d is not known", meta.GetLifecycle())
	}
	return m, nil
}
