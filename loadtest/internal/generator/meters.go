package generator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/scrape"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
)

// discover is the value of --metrics that makes the generator look up the URLs of the nodes' metrics.
const discover = "discover"

// findMetrics looks up the metrics of the targets, if --metrics is "discover".
func (o *Options) findMetrics(ctx context.Context) error {
	if !slices.Contains(o.Metrics, discover) {
		return nil
	}
	o.Metrics = nil
	for _, target := range o.Targets {
		ctx, cancel := context.WithTimeout(ctx, scrape.Timeout)
		found, err := scrape.Discover(ctx, target, o.tokens.metrics)
		cancel()
		if err != nil {
			return err
		}
		o.Metrics = append(o.Metrics, found)
	}
	return nil
}

// meters reads the metrics of nodes during a run.
type meters []*node

// begin reads the metrics of all nodes for the first time. It fails if the metrics of a target are missing.
func (m meters) begin(ctx context.Context) error {
	if err := m.read(ctx); err != nil {
		return fmt.Errorf("--metrics: %w", err)
	}
	return nil
}

// follow reads the metrics of all nodes at intervals, until ctx is done.
func (m meters) follow(ctx context.Context, begin time.Time, every time.Duration) {
	for _, n := range m {
		if n.meter != nil {
			n.meter.Begin(begin)
		}
	}
	for sleep.For(ctx, every) {
		_ = m.read(ctx) // the meter counts errors; the next reading makes up for it
	}
}

// read reads the metrics of all nodes once. It returns the first error of a node that has users.
func (m meters) read(ctx context.Context) error {
	var first error
	for _, n := range m {
		if n.meter == nil {
			continue
		}
		if err := n.meter.Read(ctx); err != nil && n.target != "" && first == nil {
			first = err
		}
	}
	return first
}
