package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// The driver sends each parameter that it does not know to the server, which then rejects the connection. This file
// handles the parameters of libpq that the driver lacks.

// unsupported has the parameters that the store does not implement, each with the values that need no implementation.
var unsupported = map[string][]string{
	"gssencmode": {"disable", "prefer"}, "gssdelegation": {"0"}, "gsslib": nil,
	"load_balance_hosts": {"disable"}, "replication": {"0", "false", "no", "off"}, "requirepeer": nil,
	"requiressl": {"0"}, "sslcompression": {"0"}, "sslcrl": nil, "sslcrldir": nil, "sslkeylogfile": nil,
	"ssl_min_protocol_version": {"TLSv1", "TLSv1.1", "TLSv1.2"}, "ssl_max_protocol_version": {"TLSv1.3"},
	"oauth_issuer": nil, "oauth_client_id": nil, "oauth_client_secret": nil, "oauth_scope": nil,
	"scram_client_key": nil, "scram_server_key": nil,
}

// usualSettings are settings of the server that are often in a URL.
var usualSettings = []string{
	"application_name", "client_encoding", "idle_in_transaction_session_timeout", "lock_timeout", "options",
	"search_path", "statement_timeout", "synchronous_commit", "tcp_user_timeout", "timezone",
}

// UnknownParameters returns the names of the parameters in url that neither libpq nor this package knows. The store
// sends them to the server as settings, and cannot connect if the server does not know them either.
func UnknownParameters(url string) []string {
	config, err := parse(url)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(config.RuntimeParams)), func(name string) bool {
		return slices.Contains(usualSettings, strings.ToLower(name))
	})
}

// take removes a parameter from the settings for the server, and returns its value.
func take(config *pgx.ConnConfig, name string) string {
	value := config.RuntimeParams[name]
	delete(config.RuntimeParams, name)
	return value
}

func applyParameters(config *pgx.ConnConfig) error {
	for _, name := range slices.Sorted(maps.Keys(unsupported)) {
		if value := take(config, name); value != "" && !slices.Contains(unsupported[name], value) {
			advice := strings.Join(append([]string{"remove it"}, unsupported[name]...), ", or write "+name+"=")
			return fmt.Errorf("the parameter %s is not supported: %s", name, advice)
		}
	}
	config.RuntimeParams["application_name"] = cmp.Or(take(config, "application_name"),
		take(config, "fallback_application_name"), "ringfleet")
	return cmp.Or(applyKeepAlive(config), applyHostAddress(config))
}

// applyKeepAlive sets the dialer. By default it closes a connection 20 s after its server has vanished, even during a
// long migration.
func applyKeepAlive(config *pgx.ConnConfig) (err error) {
	number := func(name, otherwise string) int {
		n, failed := strconv.ParseUint(cmp.Or(take(config, name), otherwise), 10, 31)
		if failed != nil {
			err = fmt.Errorf("the parameter %s: want a whole number, 0 or more", name)
		}
		return int(n)
	}
	dialer := &net.Dialer{Timeout: config.ConnectTimeout, KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
		Enable:   number("keepalives", "1") != 0,
		Idle:     time.Duration(number("keepalives_idle", "5")) * time.Second,
		Interval: time.Duration(number("keepalives_interval", "5")) * time.Second,
		Count:    number("keepalives_count", "3"),
	}}
	config.DialFunc = dialer.DialContext
	return err
}

// applyHostAddress connects to hostaddr without a lookup. The server's certificate must still have the host's name.
func applyHostAddress(config *pgx.ConnConfig) error {
	address := take(config, "hostaddr")
	if address == "" {
		return nil
	}
	if _, err := netip.ParseAddr(address); err != nil || hasSeveralHosts(config) || strings.HasPrefix(config.Host, "/") {
		return errors.New("the parameter hostaddr: want one IP address, together with one host name")
	}
	config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{address}, nil }
	return nil
}

func hasSeveralHosts(config *pgx.ConnConfig) bool {
	for _, other := range config.Fallbacks {
		if other.Host != config.Host || other.Port != config.Port {
			return true
		}
	}
	return false
}
