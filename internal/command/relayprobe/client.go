package relayprobe

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

const (
	// resendInterval is the time after which a packet without a reply is sent again.
	resendInterval = 250 * time.Millisecond
	// packetSize is the size of a read buffer in bytes.
	packetSize = 2048
)

// Client is a TURN client that sends one request at a time. Unlike pion's client it does nothing in the background, so
// the caller learns which step has failed. It is not safe for concurrent use.
type Client struct {
	// Conn is the connection to the server. The caller closes it.
	Conn               net.Conn
	Username, Password string
	// Relayed is the allocation's address, and Mapped is the client's address as the server sees it. Allocate sets both.
	Relayed, Mapped netip.AddrPort

	packets net.PacketConn
	realm   stun.Realm
	nonce   stun.Nonce
}

// RefusedError is an error response with its code.
type RefusedError struct{ Code stun.ErrorCode }

func (e RefusedError) Error() string { return fmt.Sprintf("error %d", e.Code) }

// Dial connects to the server of a STUN or TURN URL. It prefers IPv4. tlsConfig may be nil.
func Dial(ctx context.Context, uri *stun.URI, tlsConfig *tls.Config) (*Client, error) {
	dial := new(net.Dialer).DialContext
	if uri.IsSecure() {
		dial = (&tls.Dialer{Config: tlsConfig}).DialContext
	}
	address := net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port))
	conn, err := dial(ctx, uri.Proto.String()+"4", address)
	if err != nil && ctx.Err() == nil {
		conn, err = dial(ctx, uri.Proto.String(), address)
	}
	if err != nil {
		return nil, err
	}
	if udp, ok := conn.(*net.UDPConn); ok {
		return &Client{Conn: conn, packets: udp}, nil
	}
	return &Client{Conn: conn, packets: turn.NewSTUNConn(conn)}, nil
}

// Request sends a request and returns the successful response. It authenticates if the server asks for that.
func (c *Client) Request(ctx context.Context, method stun.Method, attributes ...stun.Setter) (*stun.Message, error) {
	for attempt := 0; ; attempt++ {
		all := slices.Concat([]stun.Setter{stun.TransactionID, stun.NewType(method, stun.ClassRequest)}, attributes)
		if c.nonce != nil {
			all = append(all, stun.NewUsername(c.Username), c.realm, c.nonce,
				stun.NewLongTermIntegrity(c.Username, c.realm.String(), c.Password))
		}
		request, err := stun.Build(all...)
		if err != nil {
			return nil, err
		}
		response, err := c.roundTrip(ctx, request)
		if err != nil || response.Type.Class == stun.ClassSuccessResponse {
			return response, err
		}
		var code stun.ErrorCodeAttribute
		if err := code.GetFrom(response); err != nil {
			return nil, fmt.Errorf("a malformed response: %w", err)
		}
		challenged := code.Code == stun.CodeStaleNonce || code.Code == stun.CodeUnauthorized && c.nonce == nil
		if !challenged || attempt == 2 || response.Parse(&c.realm, &c.nonce) != nil {
			return nil, RefusedError{code.Code}
		}
	}
}

func (c *Client) roundTrip(ctx context.Context, request *stun.Message) (response *stun.Message, err error) {
	_, lossy := c.Conn.(*net.UDPConn)
	sent := false
	err = exchange(ctx, c.packets, func() (err error) {
		if lossy || !sent {
			_, err = c.Conn.Write(request.Raw)
		}
		sent = true
		return err
	}, func(packet []byte) bool {
		response = new(stun.Message)
		return stun.Decode(packet, response) == nil && response.TransactionID == request.TransactionID
	})
	return response, err
}

// exchange calls send at intervals, until conn receives a packet that matches or ctx is done.
func exchange(ctx context.Context, conn net.PacketConn, send func() error, matches func([]byte) bool) error {
	buffer := make([]byte, packetSize)
	for ctx.Err() == nil {
		err := errors.Join(send(), conn.SetReadDeadline(time.Now().Add(resendInterval)))
		for err == nil {
			var n int
			if n, _, err = conn.ReadFrom(buffer); err == nil && matches(buffer[:n]) {
				return nil
			}
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
	return ctx.Err()
}

// IPv6 is the attribute that asks for an IPv6 allocation.
var IPv6 = stun.RawAttribute{Type: stun.AttrRequestedAddressFamily, Value: []byte{2, 0, 0, 0}}

// Allocate opens an allocation for UDP.
func (c *Client) Allocate(ctx context.Context, attributes ...stun.Setter) error {
	udp := stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{17, 0, 0, 0}}
	response, err := c.Request(ctx, stun.MethodAllocate, append([]stun.Setter{udp}, attributes...)...)
	if err != nil {
		return err
	}
	c.Relayed, c.Mapped = addressIn(response, stun.AttrXORRelayedAddress), addressIn(response, stun.AttrXORMappedAddress)
	if !c.Relayed.IsValid() || !c.Mapped.IsValid() {
		return errors.New("the response lacks the relayed or the mapped address")
	}
	return nil
}

// Release closes the allocation.
func (c *Client) Release(ctx context.Context) error {
	_, err := c.Request(ctx, stun.MethodRefresh, stun.RawAttribute{Type: stun.AttrLifetime, Value: make([]byte, 4)})
	return err
}

// Permit creates a permission for all ports of a peer's address.
func (c *Client) Permit(ctx context.Context, peer netip.AddrPort) error {
	_, err := c.Request(ctx, stun.MethodCreatePermission, Peer(peer))
	return err
}

// Bind binds a channel to a peer. The numbers start at 0x4000.
func (c *Client) Bind(ctx context.Context, channel uint16, peer netip.AddrPort) error {
	value := binary.BigEndian.AppendUint32(nil, uint32(channel)<<16)
	number := stun.RawAttribute{Type: stun.AttrChannelNumber, Value: value}
	_, err := c.Request(ctx, stun.MethodChannelBind, number, Peer(peer))
	return err
}

// Send sends data to a peer.
func (c *Client) Send(peer netip.AddrPort, data []byte) error {
	m, err := stun.Build(stun.TransactionID, stun.NewType(stun.MethodSend, stun.ClassIndication), Peer(peer),
		stun.RawAttribute{Type: stun.AttrData, Value: data})
	if err == nil {
		_, err = c.Conn.Write(m.Raw)
	}
	return err
}

// Await calls send at intervals until data arrives from a peer that has no channel, and returns that peer.
func (c *Client) Await(ctx context.Context, data []byte, send func() error) (peer netip.AddrPort, err error) {
	err = exchange(ctx, c.packets, send, func(packet []byte) bool {
		m := new(stun.Message)
		if stun.Decode(packet, m) != nil {
			return false
		}
		received, _ := m.Get(stun.AttrData)
		peer = addressIn(m, stun.AttrXORPeerAddress)
		return slices.Equal(received, data)
	})
	return peer, err
}

// Peer is the attribute with a peer's address.
type Peer netip.AddrPort

// AddTo implements stun.Setter.
func (p Peer) AddTo(m *stun.Message) error {
	a := netip.AddrPort(p)
	return stun.XORMappedAddress{IP: a.Addr().AsSlice(), Port: int(a.Port())}.AddToAs(m, stun.AttrXORPeerAddress)
}

// addressIn returns the address in an attribute, or the zero value.
func addressIn(m *stun.Message, attribute stun.AttrType) netip.AddrPort {
	var a stun.XORMappedAddress
	if a.GetFromAs(m, attribute) != nil {
		return netip.AddrPort{}
	}
	ip, _ := netip.AddrFromSlice(a.IP)
	return netip.AddrPortFrom(ip.Unmap(), uint16(a.Port))
}
