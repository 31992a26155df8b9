package main

import (
	"crypto/tls"
	"fmt"
	"slices"
)

// A setup is a kind of call, a number of nodes and a load. Its servers are compared with each other.
type setup struct {
	name  string
	kind  kind
	nodes int
	rate  float64 // calls a second; 0: each begins when another one has ended
	rows  []*row
}

// A row is one server in a setup, with the results of its turns.
type row struct {
	server server
	turns  []turn
}

// setupsOf returns the setups in which the options select at least one server.
func setupsOf(o options, trust *tls.Config) (setups []*setup) {
	for _, c := range []setup{
		{name: "handshake", nodes: 1, rate: o.rate},
		{name: "handshake", nodes: o.nodes, rate: o.rate},
		{name: "whole call", kind: kind{whole: true}, nodes: 1, rate: o.wholeRate},
		{name: "whole call, TLS", kind: kind{whole: true, tls: trust}, nodes: 1, rate: o.wholeRate},
		{name: "whole call", kind: kind{whole: true}, nodes: o.nodes, rate: o.wholeRate},
	} {
		size := "1 node"
		if c.nodes > 1 {
			size = fmt.Sprint(c.nodes, " nodes")
		}
		for _, rate := range []float64{0, c.rate} {
			load := fmt.Sprintf("%g calls/s", rate)
			if rate == 0 {
				load = fmt.Sprint(o.concurrent, " in flight")
			}
			s := &setup{name: c.name + ", " + size + ", " + load, kind: c.kind, nodes: c.nodes, rate: rate}
			for _, server := range servers(o) {
				if server.plays(s) && o.only.MatchString(s.name+", "+server.name) {
					s.rows = append(s.rows, &row{server: server})
				}
			}
			if len(s.rows) > 0 {
				setups = append(setups, s)
			}
		}
	}
	return setups
}

// kamailio returns Kamailio's row, or nil.
func (s *setup) kamailio() *row {
	if i := slices.IndexFunc(s.rows, func(r *row) bool { return r.server.name == kamailioName }); i >= 0 {
		return s.rows[i]
	}
	return nil
}

func (s *setup) hasKamailio() bool { return s.kamailio() != nil }
