package e2e

import (
	"bytes"
	"maps"
	"net"
	"strings"
	"sync"

	"github.com/gobwas/ws"
)

// frameCounter counts JSON frames by their direction and kind, such as "> send" and "< answer".
type frameCounter struct {
	mu     sync.Mutex
	frames map[string]int // nil: nothing is counted
}

// take returns the counts, and resets them.
func (f *frameCounter) take() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	counts := maps.Clone(f.frames)
	f.frames = map[string]int{}
	return counts
}

// count appends data to the unread bytes of one direction, and takes the complete frames from them.
func (f *frameCounter) count(direction string, unread *bytes.Buffer, data []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.frames == nil {
		return
	}
	unread.Write(data)
	for {
		rest := bytes.NewBuffer(unread.Bytes())
		header, err := ws.ReadHeader(rest)
		if err != nil || int64(rest.Len()) < header.Length {
			return
		}
		frame := ws.Frame{Header: header, Payload: rest.Next(int(header.Length))}
		unread.Next(unread.Len() - rest.Len())
		if frame.Header.OpCode == ws.OpText {
			kind := strings.Split(string(ws.UnmaskFrame(frame).Payload), `"`)[1]
			f.frames[direction+" "+kind]++
		}
	}
}

// countedConn is a client's end of a WebSocket connection.
type countedConn struct {
	net.Conn
	frames         *frameCounter
	sent, received bytes.Buffer
}

func (c *countedConn) Write(data []byte) (int, error) {
	c.frames.count(">", &c.sent, data)
	return c.Conn.Write(data)
}

func (c *countedConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	c.frames.count("<", &c.received, data[:n])
	return n, err
}
