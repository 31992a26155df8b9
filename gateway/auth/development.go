package auth

import (
	"context"
	"fmt"
	"net"
	"strconv"

	"github.com/ringfleet/ringfleet/internal/sys/ipaddr"
	"github.com/ringfleet/ringfleet/invitation"
)

// Development accepts the user that a connection claims, and ignores tokens. Anybody who can reach the port can call as
// any user, so call [CheckLoopback] with each address that the program listens on. In addition, Development rejects
// connections that come from other machines, come through a proxy, or name another host in the request (DNS rebinding).
// It does not detect a proxy on this machine that sets no header.
type Development struct{}

// Authenticate returns the claimed user and profile.
func (Development) Authenticate(_ context.Context, r Request) (Identity, error) {
	if !r.Address.IsValid() {
		return Identity{User: r.User, Profile: r.Profile}, nil // a pipe of this process
	}
	namesOtherHost := r.Host != "" && !ipaddr.IsLoopback(r.Host)
	if r.Forwarded || !r.Address.Unmap().IsLoopback() || namesOtherHost {
		return Identity{}, fmt.Errorf("%w: %w", ErrNotLocal, &invitation.Refusal{
			Cause: invitation.NotLocal, Message: notLocal(r),
		})
	}
	return Identity{User: r.User, Profile: r.Profile}, nil
}

// notLocal returns the message for a rejected connection, with what to do instead.
func notLocal(r Request) string {
	text := "development authentication takes connections from this machine only: "
	switch {
	case r.Forwarded:
		return text + "this one came through a proxy; configure token keys"
	case !r.Address.Unmap().IsLoopback():
		return text + "connect from there, or configure token keys"
	}
	port := "8080"
	if _, p, err := net.SplitHostPort(r.Host); err == nil {
		if n, err := strconv.ParseUint(p, 10, 16); err == nil {
			port = strconv.FormatUint(n, 10)
		}
	}
	return fmt.Sprintf("%sask for 127.0.0.1. From an Android emulator or phone: run adb reverse tcp:%s tcp:%s, and "+
		"connect to ws://127.0.0.1:%s",
		text, port, port, port)
}

// CheckLoopback returns an error if other machines can reach address, which has the form for net.Listen. It resolves no
// names, and accepts only "localhost". An address without a host means all interfaces, and is rejected.
func CheckLoopback(address string) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("auth: listen address %q: %w", address, err)
	}
	if ipaddr.IsLoopback(host) {
		return nil
	}
	return fmt.Errorf("auth: development authentication lets anybody log in as any user, and would listen on %q, "+
		"which others can reach: "+
		"listen on 127.0.0.1, or configure token keys", address)
}
