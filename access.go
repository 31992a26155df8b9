package ringfleet

import (
	"errors"
	"net"

	"github.com/ringfleet/ringfleet/internal/node/observe"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// This file has the checks that keep strangers out of a node's addresses.

// checkAccess returns an error for each address that would let somebody in who has no key, token or certificate.
func (c Config) checkAccess() error {
	var m mistakes
	if c.isDevelopment() {
		m.want(!isExposed(c.ClientAddress), "{ClientAddress} %q is not on loopback, and development authentication lets "+
			"anybody log in as any user: listen on 127.0.0.1, or configure token keys", c.ClientAddress)
	}
	m = append(m, observe.CheckAccess(c.AdminAddress, c.AdminTokenFile, c.InsecureAdmin))
	if api := c.API; api != nil && api.TokensFile == "" {
		address := api.address()
		if c.isProduction() {
			m.want(address == "", "{API.Address} needs {API.TokensFile}, because otherwise any program that reaches it can "+
				"call as any user: set {API.TokensFile}, or give the API no address")
		} else {
			m.want(!isExposed(address), "{API.Address} %q is not on loopback, and without tokens anyone who reaches it can "+
				"call as any user: set {API.TokensFile}, or listen on 127.0.0.1", address)
		}
	}
	return errors.Join(append(m, c.checkClusterAccess())...)
}

func (c Config) checkClusterAccess() error {
	cluster := c.Cluster
	if cluster == nil || cluster.Insecure {
		return nil
	}
	var m mistakes
	if cluster.gossipsOnSockets() && len(cluster.GossipKeys) == 0 {
		// Production needs keys even on loopback, because a development node could join and call as any user.
		m.want(!c.isProduction() && !isExposed(cluster.GossipAddress),
			"{Cluster.GossipAddress} %q has no keys, so anyone who reaches it can join: give all nodes the same "+
				"{Cluster.GossipKeys} with 32 random bytes, or, on a network of their own, set {Cluster.Insecure}",
			cluster.GossipAddress)
	}
	if cluster.tuned.Link == nil && cluster.TLS == nil {
		m.want(!isExposed(cluster.PeerAddress),
			"{Cluster.PeerAddress} %q is not on loopback, and without certificates anyone who reaches it can read or forge "+
				"messages: give each node {Cluster.TLS}, or, on a network of their own, set {Cluster.Insecure}",
			cluster.PeerAddress)
	}
	return errors.Join(m...)
}

// isExposed reports whether other machines can reach a host:port. It is false for a malformed address, because the
// node cannot listen there.
func isExposed(address string) bool {
	_, _, err := net.SplitHostPort(address)
	return err == nil && !ipaddr.IsLoopback(address)
}

// warnOfOpenings logs each protection that the configuration has turned off.
func (c Config) warnOfOpenings() {
	if c.isDevelopment() {
		c.Logger.Warn("development authentication is on: clients on this machine may log in as any user",
			"hint", setting.Text("in production set {Authenticator}"))
	}
	if c.Cluster != nil && c.Cluster.Insecure {
		c.Logger.Warn("the cluster is insecure: anyone who reaches the gossip and peer addresses can join it",
			"hint", setting.Text("instead of {Cluster.Insecure} set {Cluster.GossipKeys} and {Cluster.TLS}"))
	}
	if c.InsecureAdmin && c.AdminTokenFile == "" {
		c.Logger.Warn("the admin address is insecure: anyone who reaches it can change the cluster's members",
			"hint", setting.Text("instead of {InsecureAdmin} set {AdminTokenFile}"))
	}
	if c.API.isUnencrypted() {
		c.Logger.Warn("the API is served without TLS: tokens can be read on the network",
			"hint", setting.Text("set {API.ClientTLS}, unless a proxy adds TLS"))
	}
}
