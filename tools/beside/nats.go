package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
)

func natsArgs(self int, all []place) []string {
	at := all[self]
	host, port, _ := net.SplitHostPort(at.client)
	_, monitor, _ := net.SplitHostPort(at.admin)
	args := []string{"--addr", host, "--port", port, "--http_port", monitor}
	if len(all) == 1 {
		return args
	}
	return append(args, "--cluster_name", "beside", "--cluster", "nats://"+at.peer, "--routes", "nats://"+all[0].peer)
}

func natsReady(ctx context.Context, at place, nodes int) bool {
	var status struct{ Remotes int }
	return listens(ctx, at, nodes) && get(ctx, "http://"+at.admin+"/varz", &status) && status.Remotes == nodes-1
}

// natsRoute speaks the text protocol of NATS. Each user subscribes to the subject of its name.
type natsRoute struct{ net.Conn }

func dialNATS(address, user string, received func(message string)) (route, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(conn)
	if _, err := fmt.Fprintf(conn, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\nPING\r\n", user); err != nil {
		return nil, err
	}
	for line := ""; line != "PONG\r\n"; { // after the server's INFO
		if line, err = in.ReadString('\n'); err != nil {
			return nil, err
		}
		if strings.HasPrefix(line, "-ERR") {
			return nil, fmt.Errorf("refused: %s", line)
		}
	}
	r := natsRoute{conn}
	go r.read(in, received)
	return r, nil
}

func (r natsRoute) publish(to, message string) error {
	_, err := r.Write([]byte("PUB " + to + " " + strconv.Itoa(len(message)) + "\r\n" + message + "\r\n"))
	return err
}

// read returns when the connection ends.
func (r natsRoute) read(in *bufio.Reader, received func(message string)) {
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		switch fields := strings.Fields(line); fields[0] {
		case "MSG": // subject, subscription, size
			size, _ := strconv.Atoi(fields[len(fields)-1])
			message := make([]byte, size+len("\r\n"))
			if _, err := io.ReadFull(in, message); err != nil {
				return
			}
			received(string(message[:size]))
		case "PING":
			_, _ = r.Write([]byte("PONG\r\n"))
		}
	}
}

func (r natsRoute) close() { r.Close() }
