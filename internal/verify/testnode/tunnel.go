package testnode

import (
	"context"
	"io"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// Attach opens a tunnel to a node, in memory. The node's writes wait until the client reads.
func Attach(node *ringfleet.Node, options ringfleet.AttachOptions) (*Tunnel, error) {
	t := &Tunnel{frames: make(chan []byte), closed: make(chan struct{})}
	var err error
	t.attachment, err = node.Attach(transport{t}, options)
	return t, err
}

// Tunnel is the device's end of an attachment.
type Tunnel struct {
	attachment *ringfleet.Attachment
	frames     chan []byte
	closed     chan struct{}
	end        invitation.End
}

var _ client.Tunnel = (*Tunnel)(nil)

// Send implements [client.Tunnel].
func (t *Tunnel) Send(frame []byte) error {
	t.attachment.Receive(frame)
	return nil
}

// Receive implements [client.Tunnel].
func (t *Tunnel) Receive() ([]byte, error) {
	select {
	case frame := <-t.frames:
		return frame, nil
	case <-t.closed:
		return nil, io.EOF
	}
}

// Close implements [client.Tunnel].
func (t *Tunnel) Close() error {
	t.attachment.Close()
	return nil
}

// AwaitEnd returns the reason with which the node closes the transport.
func (t *Tunnel) AwaitEnd() invitation.End {
	<-t.closed
	return t.end
}

type transport struct{ tunnel *Tunnel }

// Send implements [ringfleet.Transport].
func (t transport) Send(ctx context.Context, frame []byte) error {
	select {
	case t.tunnel.frames <- frame:
		return nil
	case <-t.tunnel.closed:
		return io.EOF
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close implements [ringfleet.Transport].
func (t transport) Close(end invitation.End) {
	t.tunnel.end = end
	close(t.tunnel.closed)
}
