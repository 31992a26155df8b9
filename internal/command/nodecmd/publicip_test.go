package nodecmd

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func lookupOf(address string) lookupFunc {
	return func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(address)}, nil
	}
}

func TestANameInTheHostsFileDoesNotStopANodeBehindANAT(t *testing.T) {
	var log strings.Builder
	own := netip.MustParseAddr("10.0.0.5")
	interfaces := []netip.Addr{netip.MustParseAddr("127.0.0.1"), own}
	logger := slog.New(slog.NewTextHandler(&log, nil))
	ips, err := resolvePublicIPs(t.Context(), lookupOf("127.0.1.1"), "calls.example.com", interfaces, logger)
	if err != nil || ips[0] != own || !strings.Contains(log.String(), "--relay-public-ip") {
		t.Errorf("got %v and %v, with the log %q", ips, err, &log)
	}
}

func TestARecordThatMovesIsReported(t *testing.T) {
	for record, warns := range map[string]bool{"203.0.113.7": false, "127.0.1.1": false, "203.0.113.8": true} {
		synctest.Test(t, func(t *testing.T) {
			var log strings.Builder
			moves := time.Now().Add(time.Minute)
			lookup := func(ctx context.Context, network, host string) ([]netip.Addr, error) {
				if time.Now().Before(moves) {
					return lookupOf("203.0.113.7")(ctx, network, host)
				}
				return lookupOf(record)(ctx, network, host)
			}
			logger := slog.New(slog.NewTextHandler(&log, nil))
			if _, err := findPublicIPs(t.Context(), lookup, "calls.example.com", logger); err != nil {
				t.Fatal(err)
			}
			time.Sleep(recordInterval)
			synctest.Wait()
			if strings.Contains(log.String(), "another address") != warns {
				t.Errorf("%s: the log is %q", record, &log)
			}
		})
	}
}
