package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
)

const (
	lookupTimeout = 10 * time.Second
	// A start waits for DNS for lookupPatience, because the resolver is often not ready right after a boot.
	lookupPatience = time.Minute
	lookupPause    = 2 * time.Second
	// recordInterval is how often a running relay looks whether the record of its name has moved.
	recordInterval = 5 * time.Minute
)

var errUnreachable = errors.New("devices cannot reach that address, which is probably from /etc/hosts")

// lookupFunc is the type of [net.Resolver.LookupNetIP].
type lookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// addresses returns the addresses of a name. IPv4 addresses have their short form.
func (lookup lookupFunc) addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	resolved, err := lookup(ctx, "ip", host)
	for i, ip := range resolved {
		resolved[i] = ip.Unmap()
	}
	return resolved, err
}

// findPublicIPs returns the default of relay-public-ip. If host is a name, its record is watched until ctx is done.
func findPublicIPs(ctx context.Context, lookup lookupFunc, host string, log *slog.Logger) ([]netip.Addr, error) {
	if host == "localhost" {
		host = "127.0.0.1"
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	interfaces, err := ipaddr.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the machine's addresses: %w", err)
	}
	ips, err := awaitPublicIPs(ctx, lookup, host, ipaddr.Addresses(interfaces), log)
	if err != nil {
		return nil, err
	}
	go watchRecord(ctx, lookup, host, ips, log)
	return ips, nil
}

// awaitPublicIPs repeats resolvePublicIPs while DNS does not answer. It does not wait for a name that does not exist.
func awaitPublicIPs(
	ctx context.Context, lookup lookupFunc, host string, interfaces []netip.Addr, log *slog.Logger,
) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupPatience)
	defer cancel()
	for attempt := 0; ; attempt++ {
		ips, err := resolvePublicIPs(ctx, lookup, host, interfaces, log)
		dns, failed := errors.AsType[*net.DNSError](err)
		if !failed || dns.IsNotFound {
			return ips, err
		}
		if attempt == 0 {
			log.Warn("waiting for DNS to resolve relay-host", "error", dns, "timeout", lookupPatience,
				"hint", "--relay-public-ip")
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("relay-host: %w: check this machine's DNS resolver, or set relay-public-ip", dns)
		case <-time.After(lookupPause):
		}
	}
}

func resolvePublicIPs(
	ctx context.Context, lookup lookupFunc, host string, interfaces []netip.Addr, log *slog.Logger,
) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	resolved, lookupErr := lookup.addresses(ctx, host)
	ips, err := choosePublicIPs(resolved, interfaces)
	private := selectIPs(selectIPs(interfaces, netip.Addr.Is4), netip.Addr.IsPrivate)
	if errors.Is(err, errUnreachable) && lookupErr == nil && len(private) > 0 {
		ips, err = private[:1], nil // phones can still ring, and talk where they have a direct path
	}
	switch {
	case err != nil && lookupErr != nil:
		return nil, fmt.Errorf("relay-host: %w: add the DNS record, or set relay-public-ip", lookupErr)
	case err != nil:
		return nil, fmt.Errorf("relay-host %s resolves to %v: %w: set relay-public-ip", host, resolved, err)
	case !slices.Contains(resolved, ips[0]) || !ipaddr.IsPublic(ips[0]):
		log.Warn("relay-host resolves to no public address: check the address that the relay uses",
			"resolved", resolved, "used", ips, "hint", "--relay-public-ip")
	}
	return ips, nil
}

// watchRecord warns, until ctx is done, whenever the relay's name no longer leads to the addresses that it announces.
func watchRecord(ctx context.Context, lookup lookupFunc, host string, used []netip.Addr, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(recordInterval):
		}
		resolved, _ := lookup.addresses(ctx, host) // a resolver that fails says nothing about the record
		public := selectIPs(resolved, ipaddr.IsPublic)
		isGone := func(ip netip.Addr) bool { return !slices.Contains(resolved, ip) }
		if len(public) > 0 && slices.ContainsFunc(used, isGone) {
			log.Warn("relay-host resolves to another address than at the start: restart, so that the relay announces it",
				"resolved", public, "used", used, "hint", "--relay-public-ip")
		}
	}
}

// choosePublicIPs chooses at most one address of each family among the addresses of the relay's name. If the name has
// only loopback addresses or none, it chooses the machine's public IPv4 address, provided that there is exactly one.
func choosePublicIPs(resolved, interfaces []netip.Addr) ([]netip.Addr, error) {
	usable := selectIPs(resolved, netip.Addr.IsGlobalUnicast)
	if len(usable) == 0 {
		if own := selectIPs(selectIPs(interfaces, netip.Addr.Is4), ipaddr.IsPublic); len(own) == 1 {
			return own, nil
		}
		return nil, errUnreachable
	}
	var chosen []netip.Addr
	for _, family := range [][]netip.Addr{selectIPs(usable, netip.Addr.Is4), selectIPs(usable, netip.Addr.Is6)} {
		if public := selectIPs(family, ipaddr.IsPublic); len(public) > 0 {
			family = public
		}
		switch own := selectIPs(family, func(ip netip.Addr) bool { return slices.Contains(interfaces, ip) }); {
		case len(own) > 0:
			chosen = append(chosen, own[0])
		case len(family) > 1:
			return nil, errors.New("it is unclear which of these addresses leads to this machine")
		default:
			chosen = append(chosen, family...)
		}
	}
	return chosen, nil
}

// selectIPs returns the distinct addresses for which keep is true.
func selectIPs(ips []netip.Addr, keep func(netip.Addr) bool) (kept []netip.Addr) {
	for _, ip := range ips {
		if keep(ip) && !slices.Contains(kept, ip) {
			kept = append(kept, ip)
		}
	}
	return kept
}
