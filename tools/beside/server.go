package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// A server is a program to measure, and the way in which its users connect.
type server struct {
	name    string
	program program
	plays   func(s *setup) bool // whether it is measured in a setup
	args    func(dir string, self int, all []place, k kind) ([]string, error)
	ready   func(ctx context.Context, at place, nodes int) bool // whether a node serves, and knows all others
	connect func(ctx context.Context, caller, callee user) (pair, error)
}

// A program is a server's executable. Each program is built separately, with its own versions of its dependencies. If
// pkg and commit are empty, file names a binary that is already built.
type program struct {
	file      string
	pkg, from string // the package, and the folder to build it in
	commit    string // of this repository, whose node is the program
}

// A place has the addresses of one node.
type place struct{ client, admin, gossip, peer, webSocket string }

// repository is the root of the checkout.
const repository = "../.."

// servers returns the servers in the order of the table.
func servers(o options) []server {
	list := []server{
		{
			name: "nats-server", program: program{file: "nats-server", pkg: "github.com/nats-io/nats-server/v2", from: "."},
			plays: always, args: natsArgs, ready: natsReady, connect: routed(dialNATS),
		},
		{
			name: "centrifuge", program: program{file: "centrifuge", pkg: "./centrifuge", from: "."},
			plays: func(s *setup) bool { return !s.kind.whole && s.nodes == 1 }, // a cluster needs a broker
			args: func(_ string, self int, all []place, _ kind) ([]string, error) {
				return []string{all[self].client}, nil
			},
			ready: listens, connect: routed(dialCentrifuge),
		},
		kamailio(),
	}
	add := func(name string, node program) {
		list = append(list, ringfleet(name+", binary", node, false), ringfleet(name+", JSON", node, true))
	}
	add("ringfleet", program{file: "ringfleet", pkg: "./cmd/node", from: repository})
	if o.commit != "" {
		add("ringfleet at "+o.commit, program{file: "ringfleet-at-commit", commit: o.commit})
	}
	for _, file := range o.also {
		add(filepath.Base(file), program{file: file})
	}
	return list
}

func always(*setup) bool { return true }

// path returns the program's absolute path. At its first use it builds the program in dir.
func (p program) path(ctx context.Context, dir string) (string, error) {
	if p.pkg == "" && p.commit == "" {
		return filepath.Abs(p.file)
	}
	path := filepath.Join(dir, p.file)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if p.commit != "" {
		built, err := fleet.Build(ctx, fleet.BuildOptions{Module: repository, Commit: p.commit})
		if err != nil {
			return "", err
		}
		defer built.Remove()
		return path, os.Rename(built.Path("node"), path)
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-o", path, p.pkg)
	cmd.Dir = p.from
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", p.file, err, out)
	}
	return path, nil
}

func listens(_ context.Context, at place, _ int) bool {
	c, err := net.Dial("tcp", at.client)
	return err == nil && c.Close() == nil
}
