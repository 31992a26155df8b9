package relay

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"github.com/ringfleet/ringfleet/internal/command/relayprobe"
)

var overUDP = stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{17, 0, 0, 0}}

func lifetime(seconds byte) stun.Setter {
	return stun.RawAttribute{Type: stun.AttrLifetime, Value: []byte{0, 0, 0, seconds}}
}

// rawClient sends requests over TCP without waiting for their responses.
type rawClient struct {
	f      *fixture
	conn   net.Conn
	reader *bufio.Reader
	nonce  stun.Nonce
}

func (f *fixture) raw() *rawClient {
	f.t.Helper()
	conn := f.dial("alice", transportTCP).Conn
	f.must(conn.SetDeadline(time.Now().Add(time.Minute)))
	c := &rawClient{f: f, conn: conn, reader: bufio.NewReader(conn)}
	f.must(c.nonce.GetFrom(c.send(c.sign(stun.MethodAllocate))))
	return c
}

func (c *rawClient) sign(method stun.Method, attributes ...stun.Setter) *stun.Message {
	username, password := c.f.credential("alice")
	return stun.MustBuild(slices.Concat(
		[]stun.Setter{stun.TransactionID, stun.NewType(method, stun.ClassRequest)}, attributes,
		[]stun.Setter{stun.NewUsername(username), stun.NewRealm(realm), c.nonce},
		[]stun.Setter{stun.NewLongTermIntegrity(username, realm, password)},
	)...)
}

// send writes all requests at once, and returns the response to the last.
func (c *rawClient) send(requests ...*stun.Message) *stun.Message {
	c.f.t.Helper()
	var all []byte
	for _, request := range requests {
		all = append(all, request.Raw...)
	}
	_, err := c.conn.Write(all)
	c.f.must(err)
	response, buffer := new(stun.Message), make([]byte, maxPacket)
	for response.TransactionID != requests[len(requests)-1].TransactionID {
		n, err := readFrame(c.reader, buffer)
		c.f.must(err)
		c.f.must(stun.Decode(buffer[:n], response))
	}
	return response
}

// want checks the error code of the response to the last request. The code of a success is 0.
func (c *rawClient) want(code stun.ErrorCode, requests ...*stun.Message) *stun.Message {
	c.f.t.Helper()
	response := c.send(requests...)
	var got stun.ErrorCodeAttribute
	if _ = got.GetFrom(response); got.Code != code {
		c.f.t.Fatalf("%v has the code %d, want %d", response.Type, got.Code, code)
	}
	return response
}

func TestRetransmittedAllocate(t *testing.T) {
	c := newFixture(t, func(c *Config) { c.UserAllocations = 1 }).raw()
	request := c.sign(stun.MethodAllocate, overUDP)
	if first, second := c.want(0, request), c.want(0, request); !bytes.Equal(first.Raw, second.Raw) {
		t.Error("the responses differ")
	}
	c.want(stun.CodeAllocMismatch, c.sign(stun.MethodAllocate, overUDP))
}

func TestAllocateRightAfterRelease(t *testing.T) {
	f := newFixture(t)
	c := f.raw()
	c.want(0, c.sign(stun.MethodAllocate, overUDP))
	for range 200 {
		c.want(0, c.sign(stun.MethodRefresh, lifetime(0)), c.sign(stun.MethodAllocate, overUDP))
		c.want(stun.CodeAllocMismatch, c.sign(stun.MethodAllocate, overUDP)) // the new allocation still exists
	}
}

// A nonce expires after an hour. pion treats it then like a nonce that it never issued.
func TestAllocationOutlastsItsNonce(t *testing.T) {
	c := newFixture(t).raw()
	c.want(0, c.sign(stun.MethodAllocate, overUDP))
	c.nonce = stun.NewNonce("stale")
	c.f.must(c.nonce.GetFrom(c.want(stun.CodeStaleNonce, c.sign(stun.MethodRefresh))))
	refresh := c.sign(stun.MethodRefresh)
	c.f.seconds.Add(3601)
	c.want(0, refresh)
}

func TestAllocationOfAVanishedClientEnds(t *testing.T) {
	f := newFixture(t)
	f.must(f.dial("alice", transportUDP).Allocate(f.ctx, lifetime(1)))
	f.eventually("the end of the allocation", func() bool { return f.Allocations() == 0 })
}

// After a NAT has changed a phone's port, or the relay has restarted, the phone believes that it has an allocation.
func TestClientWithALostAllocation(t *testing.T) {
	f := newFixture(t)
	lost := f.dial("alice", transportUDP)
	f.seconds.Add(3601)
	_, err := lost.Request(f.ctx, stun.MethodRefresh)
	if !errors.Is(err, relayprobe.RefusedError{Code: stun.CodeAllocMismatch}) {
		t.Errorf("got %v, want error 437", err)
	}
	if count(f.metrics.refused.WithLabelValues(string(expiredCredential))) != 0 {
		t.Error("the operator is told about an expired credential")
	}
}

func TestMediaWithoutAllocationLocksNobodyOut(t *testing.T) {
	f := newFixture(t)
	lost, neighbor := f.dial("alice", transportUDP), f.allocate("bob", transportUDP)
	for range 2 * strangerRate / 20 {
		for range 20 {
			_, err := lost.Conn.Write(append([]byte("\x40\x00\x00\x40"), make([]byte, 64)...))
			f.must(errors.Join(err, lost.Send(neighbor.Relayed, []byte("media"))))
		}
		f.flush(neighbor)
	}
	if n := count(f.metrics.droppedRequestRate); n != 0 {
		t.Fatalf("%d packets exceeded the rate of requests", n)
	}
	f.talk(f.allocate("alice", transportUDP), neighbor)
}

// pion does not recover from a panic, which would end the node. None of these requests sends a packet to a peer.
func TestMalformedAttributes(t *testing.T) {
	f := newFixture(t)
	c := f.raw()
	for _, method := range []stun.Method{
		stun.MethodBinding, stun.MethodAllocate, stun.MethodRefresh, stun.MethodCreatePermission, stun.MethodChannelBind,
		stun.MethodConnect, stun.MethodConnectionBind,
	} {
		for attribute := range stun.AttrConnectionID + 1 {
			f.seconds.Add(1) // to stay within the rate of requests
			requests := []*stun.Message{c.sign(stun.MethodAllocate, overUDP)}
			for _, size := range []int{0, 1, 3, 4, 5, 21} {
				if method == stun.MethodAllocate {
					requests = append(requests, c.sign(stun.MethodRefresh, lifetime(0)))
				}
				bad := stun.RawAttribute{Type: attribute, Value: bytes.Repeat([]byte{0, 1}, size)[:size]}
				requests = append(requests, c.sign(method, bad, overUDP))
			}
			c.want(0, append(requests, c.sign(stun.MethodBinding))...)
		}
	}
}
