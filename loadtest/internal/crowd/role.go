package crowd

import (
	"context"
	"os"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/nodehost"
)

// role says what a child process has. With both parts, the phones are embedded in the node.
type role struct {
	Node   *nodehost.Config
	Phones *host.Config
}

// startRole runs in a child process, and starts the parts of its role.
func startRole(ctx context.Context, p *child.Process, r role) (services []any, _ error) {
	var embedded client.Carrier
	if r.Node != nil {
		node, carrier, err := nodehost.Start(ctx, p, *r.Node, os.Stdout)
		if err != nil {
			return nil, err
		}
		services, embedded = append(services, node), carrier
	}
	if r.Phones != nil {
		services = append(services, host.New(*r.Phones, embedded))
	}
	return services, nil
}
