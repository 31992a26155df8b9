package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
)

// A server is a program to measure, and the way in which its users connect.
type server struct {
	name     string
	program  program
	clusters bool // several of its nodes can work together without another program
	whole    bool // it is measured with whole calls, too
	args     func(dir string, self int, all []place, k kind) ([]string, error)
	ready    func(ctx context.Context, at place, nodes int) bool // whether a node serves, and knows all others
	connect  func(ctx context.Context, caller, callee user) (pair, error)
}

// A program is a server's executable. Each program is built separately, with its own versions of its dependencies. If
// pkg is empty, file names a binary that is already built.
type program struct {
	file      string
	pkg, from string // the package, and the folder to build it in
}

// A place has the addresses of one node.
type place struct{ client, admin, gossip, peer, webSocket string }

// servers returns the servers in the order of the table. The argument `also` names further binaries of ringfleet's
// node.
func servers(also []string) []server {
	node := program{"ringfleet", "./cmd/node", "../.."}
	list := []server{
		{
			name: "nats-server", program: program{"nats-server", "github.com/nats-io/nats-server/v2", "."},
			clusters: true, whole: true, args: natsArgs, ready: natsReady, connect: routed(dialNATS),
		},
		{
			name: "centrifuge", program: program{"centrifuge", "./centrifuge", "."},
			args: func(_ string, self int, all []place, _ kind) ([]string, error) {
				return []string{all[self].client}, nil
			},
			ready: listens, connect: routed(dialCentrifuge),
		},
		ringfleet("ringfleet, binary", node, false),
		ringfleet("ringfleet, JSON", node, true),
	}
	for _, file := range also {
		name := filepath.Base(file)
		list = append(list,
			ringfleet(name+", binary", program{file: file}, false), ringfleet(name+", JSON", program{file: file}, true))
	}
	return list
}

// path returns the program's absolute path. At its first use it builds the program in dir.
func (p program) path(ctx context.Context, dir string) (string, error) {
	if p.pkg == "" {
		return filepath.Abs(p.file)
	}
	path := filepath.Join(dir, p.file)
	if _, err := os.Stat(path); err == nil {
		return path, nil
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
