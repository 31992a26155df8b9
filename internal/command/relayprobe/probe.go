// Package relayprobe tests a STUN or TURN server as a device uses it, and tells the operator what to fix.
package relayprobe

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

// defaultTimeout limits a probe whose context has no deadline.
const defaultTimeout = 10 * time.Second

// ErrUntested means that the server has opened an allocation, but the probe cannot test the port from this machine. The
// server may well be in order.
var ErrUntested = errors.New("the relay's ports could not be tested")

// Probe tests the server of one stun:, turn: or turns: URL. At a TURN server it opens an allocation, sends a packet to
// the relayed port from a plain UDP socket, and replies through the relay. tlsConfig may be nil.
//
// A blocked port shows only as silence, so Probe then takes until the deadline of ctx, or 10 s if there is none.
func Probe(ctx context.Context, url, username, credential string, tlsConfig *tls.Config) error {
	uri, err := parseURL(url)
	if err != nil {
		return fmt.Errorf("no STUN or TURN URL: %w", err)
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	c, err := Dial(ctx, uri, tlsConfig)
	if err != nil {
		return explain(uri, err)
	}
	defer c.Conn.Close()
	if uri.Scheme == stun.SchemeTypeSTUN || uri.Scheme == stun.SchemeTypeSTUNS {
		_, err := c.Request(ctx, stun.MethodBinding)
		return explain(uri, err)
	}
	c.Username, c.Password = username, credential
	if err := c.Allocate(ctx); err != nil {
		return explain(uri, err)
	}
	defer func() { // otherwise the allocation would count toward the user's limit for ten minutes
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = c.Release(ctx)
	}()
	if err := permitSelf(ctx, c); err != nil {
		return err
	}
	return passData(ctx, c)
}

// parseURL lets package ice check the URL first, because pion's parser never returns for some malformed URLs.
func parseURL(url string) (*stun.URI, error) {
	if _, err := ice.New(ice.Config{URLs: []string{url}}); err != nil && !errors.Is(err, ice.ErrNoSecret) {
		return nil, err
	}
	return stun.ParseURI(url)
}

// permitSelf lets this machine send to the allocation. A permission has no port, so it also covers the port that a
// symmetric NAT chooses for another socket.
func permitSelf(ctx context.Context, c *Client) error {
	relayed, mapped := c.Relayed.Addr(), c.Mapped.Addr()
	switch {
	case ipaddr.IsPublic(mapped) && !ipaddr.IsPublic(relayed):
		return fmt.Errorf("the relay announces the private address %s: set relay-public-ip (coturn: external-ip)", relayed)
	case relayed.Is4() != mapped.Is4():
		return fmt.Errorf("%w: they are at %s, but this machine connects from %s, with another IP version",
			ErrUntested, relayed, mapped)
	}
	switch err := c.Permit(ctx, c.Mapped); {
	case errors.Is(err, RefusedError{stun.CodeForbidden}):
		return fmt.Errorf("%w: the relay does not allow this machine's address %s as a peer; run the check from the "+
			"internet, or add the address to relay-allowed-peers", ErrUntested, mapped)
	case err != nil:
		return fmt.Errorf("the relay opened an allocation, but no permission: %w", err)
	}
	return nil
}

// passData sends a packet to the relayed port and back. The inbound packet goes first, because an outbound packet would
// open the port in a stateful firewall.
func passData(ctx context.Context, c *Client) error {
	peer, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(c.Relayed))
	if err != nil {
		return fmt.Errorf("the relayed address is unreachable (%w): check relay-public-ip (coturn: external-ip)", err)
	}
	defer peer.Close()
	data := []byte(rand.Text())
	from, err := c.Await(ctx, data, func() error {
		_, err := peer.Write(data)
		return err
	})
	if err != nil {
		return fmt.Errorf("packets to the relayed address %s do not arrive (%w): open all UDP ports of relay-ports in the "+
			"firewall, and check that %s is the relay's public address (relay-public-ip; coturn: external-ip)",
			c.Relayed, err, c.Relayed.Addr())
	}
	if from.Addr() == c.Relayed.Addr() {
		return nil // the probe runs on the relay's machine, to whose ports the relay must not send
	}
	err = exchange(ctx, peer, func() error { return c.Send(from, data) },
		func(packet []byte) bool { return bytes.Equal(packet, data) })
	if err != nil {
		return fmt.Errorf("the relayed address %s receives packets, but its replies do not arrive (%w): allow outgoing UDP "+
			"in the relay's firewall", c.Relayed, err)
	}
	return nil
}

// explain adds advice to an error of the connection or of the first request.
func explain(uri *stun.URI, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*net.DNSError)):
		return fmt.Errorf("%w: add a DNS record for %s, or correct relay-host or ice-servers", err, uri.Host)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w: give the relay a valid certificate for %s, with its chain", err, uri.Host)
	case errors.Is(err, RefusedError{stun.CodeUnauthorized}):
		return fmt.Errorf("the relay rejects the credential (%w): give it the same turn-secret-file as the nodes, and "+
			"check that their clocks agree; for a hosted service, check turn-credentials-file or turn-hook-url", err)
	case errors.Is(err, RefusedError{stun.CodeAllocQuotaReached}):
		return fmt.Errorf("the user has too many allocations (%w): try another user, or raise relay-user-allocations", err)
	case errors.Is(err, RefusedError{stun.CodeInsufficientCapacity}):
		return fmt.Errorf("the relay is shutting down or has no free port (%w): see its log, and relay-ports", err)
	case errors.As(err, new(RefusedError)):
		return fmt.Errorf("the server refuses the request (%w): see its log", err)
	}
	return fmt.Errorf("no answer from %s (%w): check that the relay runs, and open port %d/%s in the firewall",
		uri.Host, err, uri.Port, uri.Proto)
}
