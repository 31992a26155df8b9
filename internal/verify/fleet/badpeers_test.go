package fleet_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/testcert"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// secret is a gossip key, and the file that contains it.
type secret struct {
	key  []byte
	file string
}

func newSecret(t *testing.T) secret {
	t.Helper()
	s := secret{make([]byte, 32), filepath.Join(t.TempDir(), "keys")}
	if _, err := rand.Read(s.key); err != nil {
		t.Fatal(err)
	}
	write(t, s.file, base64.StdEncoding.EncodeToString(s.key)+"\n")
	return s
}

// TestBadPeers: nodes and programs that do not belong to a cluster are refused, each cause is logged once, and the
// cluster works on.
func TestBadPeers(t *testing.T) {
	full := requireSize(t)
	key, certificates := newSecret(t), testcert.PeerFlags(t, "ringfleet-node")
	badPeers(t, full, append([]string{"--gossip-keys-file", key.file}, certificates...), key, [][]string{
		{"first record does not look like a TLS handshake"},
		{"signed by unknown authority"},
		{"payload is too small to decrypt"},
		{"no installed keys could decrypt"},
	})
}

// TestBadPeersInPlain is the same for a cluster without keys and certificates, where garbage is parsed further.
func TestBadPeersInPlain(t *testing.T) {
	full := requireSize(t)
	if !full {
		t.Skip("is in the long form only")
	}
	badPeers(t, full, nil, secret{}, [][]string{{"does not speak the protocol"}, {"remote state is encrypted"}})
}

// badPeers starts a cluster with args, and lets all bad peers connect. The nodes must log each entry of causes, in
// addition to the causes that are always logged. An entry lists parts of a log line.
func badPeers(t *testing.T, full bool, args []string, key secret, causes [][]string) {
	b := startCluster(t, fleet.Config{Args: args}, numbered("node-", 3)...)
	before := b.epochs()
	l := b.steady(full, time.Second)
	l.Phase("garbage")
	source := mathrand.New(mathrand.NewPCG(*seed, 0))
	for range pick(full, 20, 3) {
		b.garbage(source)
	}
	l.Phase("a stranger's certificate")
	for range 5 {
		b.knockAsStranger()
	}
	l.Phase("wrong key, name, version")
	strangers := newFleet(t, fleet.Config{Binary: built(t).Path("node")})
	for _, o := range []fleet.NodeOptions{
		{Name: "wrong-key", Args: []string{"--gossip-keys-file", newSecret(t).file}},
		{Name: "wrong-cluster", Args: []string{"--cluster-name", "another"}},
		{Name: "namesake", Args: []string{"--name", "node-1"}},
	} {
		o.Args, o.NoWait = slices.Concat(args, o.Args, []string{"--join", "file:" + b.Seeds()}), true
		if _, err := strangers.Add(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	b.visitWithVersion(key, cluster.ProtocolVersion+1, cluster.ProtocolVersion+2)
	l.Lasts(pick(full, 30*time.Second, 7*time.Second)) // they retry meanwhile
	b.namesakeEnds(strangers.Node("namesake"))
	for _, name := range []string{"wrong-key", "wrong-cluster"} {
		if s, err := strangers.Node(name).Status(t.Context()); err != nil || len(s.Cluster.Members) != 1 {
			t.Errorf("%s sees %+v, %v", name, s, err)
		}
	}
	b.settled()
	if now := b.epochs(); now != before {
		t.Errorf("the epochs were %s, and are %s", before, now)
	}
	flawless(t, l.Finish())
	b.quiet()
	for _, cause := range append(causes, []string{"it belongs to cluster", "another"}, []string{
		fmt.Sprintf("it speaks versions %d to %d", cluster.ProtocolVersion+1, cluster.ProtocolVersion+2),
	},
		[]string{"claims a name that is in use"}) {
		b.loggedOnce(cause)
	}
	b.nothingTwice()
}

// epochs returns the epochs of all nodes' views.
func (b *testCluster) epochs() string {
	b.Helper()
	text := ""
	for _, n := range b.Nodes() {
		s, err := n.Status(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		text += fmt.Sprintf("%s %d ", n.Name(), s.Cluster.Epoch)
	}
	return text
}

// label is the first byte of a gossip message that has a memberlist label. Memberlist logs the label of such a message.
const label = 244

// garbage sends invalid messages to all ports of all nodes.
func (b *testCluster) garbage(source *mathrand.Rand) {
	b.Helper()
	data := make([]byte, 1_200)
	fill := func(first byte) {
		for i := range data {
			data[i] = byte(source.Uint32())
		}
		data[0] = first
	}
	for _, n := range b.Nodes() {
		gossip, peer := n.Advertised()
		udp, err := net.Dial("udp", gossip)
		if err != nil {
			b.Fatal(err)
		}
		for i := range 256 {
			fill(byte(i)) // each type of message
			if _, err := udp.Write(data[:1+4*i]); err != nil {
				b.Fatal(err)
			}
		}
		for i := range 20 {
			fill(label)
			if _, err := udp.Write(data); err != nil {
				b.Fatal(err)
			}
			fill(byte(i))
			b.pour(gossip, data)
			b.pour(peer, data)
		}
		_ = udp.Close()
	}
}

// pour sends data over a connection, and reads the response.
func (b *testCluster) pour(address string, data []byte) {
	b.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(100 * time.Millisecond))
	_, _ = conn.Write(data)          // the node may have closed it
	_, _ = io.Copy(io.Discard, conn) // until it is closed, or the deadline
}

// knockAsStranger connects to all peer ports with a certificate of another authority.
func (b *testCluster) knockAsStranger() {
	b.Helper()
	cert := testcert.New(testcert.Options{Names: []string{"ringfleet-node"}, Issuer: testcert.New(testcert.Options{})}).TLS
	for _, n := range b.Nodes() {
		_, peer := n.Advertised()
		conn, err := tls.Dial("tcp", peer, &tls.Config{
			MinVersion: tls.VersionTLS13,
			// A client would not offer the certificate by itself, because the node does not ask for its authority.
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
			InsecureSkipVerify:   true, //nolint:gosec // the stranger trusts anybody
		})
		if err != nil {
			continue // refused, as it should be
		}
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, io.EOF) {
			b.Errorf("%s lets a stranger in: %v", n.Name(), err)
		}
		_ = conn.Close()
	}
}

// visitor is a member of the gossip with arbitrary metadata.
type visitor struct{ meta []byte }

func (v visitor) NodeMeta(int) []byte             { return v.meta }
func (visitor) NotifyMsg([]byte)                  {}
func (visitor) GetBroadcasts(int, int) [][]byte   { return nil }
func (visitor) LocalState(bool) []byte            { return nil }
func (visitor) MergeRemoteState(_ []byte, _ bool) {}

// visitWithVersion joins the gossip as a node with other protocol versions, until the test ends.
func (b *testCluster) visitWithVersion(key secret, least, most uint32) {
	b.Helper()
	meta, err := proto.Marshal(&peerpb.NodeMeta{
		Cluster: "ringfleet", Name: "visitor", Boot: 7, MinVersion: least, MaxVersion: most, Shards: invitation.Shards,
		Lifecycle: peerpb.Lifecycle_LIFECYCLE_SERVING, PeerAddress: "127.0.0.1:1",
	})
	if err != nil {
		b.Fatal(err)
	}
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.AdvertisePort = "visitor@7", "127.0.0.1", 0, 0
	c.SecretKey, c.Delegate, c.LogOutput = key.key, visitor{meta}, io.Discard
	list, err := memberlist.Create(c)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = list.Shutdown() }) // it logs its errors
	for _, n := range b.Nodes() {
		gossip, _ := n.Advertised()
		if _, err := list.Join([]string{gossip}); err != nil {
			b.Logf("%s does not take the visitor: %v", n.Name(), err)
		}
	}
}

// namesakeEnds checks that a node whose name is in use ends by itself, and logs why.
func (b *testCluster) namesakeEnds(n *fleet.Node) {
	b.Helper()
	err := fleet.Until(within(b.T, limit), func(context.Context) error {
		if n.Running() {
			return errors.New("it runs")
		}
		return nil
	})
	if lines, logErr := n.Log().Lines("in use by"); err != nil || logErr != nil || len(lines) == 0 {
		b.Errorf("a node whose name is in use: %v, %v; it says\n%s", err, logErr, n.Log().Tail(20))
	}
}

// loggedOnce checks that a node has logged a line with these parts, and no node has logged it twice.
func (b *testCluster) loggedOnce(parts []string) {
	b.Helper()
	total := 0
	for _, n := range b.Nodes() {
		lines, err := n.Log().Lines(parts...)
		if err != nil {
			b.Fatal(err)
		}
		total += len(lines)
		if len(lines) > 1 {
			b.Errorf("%s logs %q %d times:\n%s", n.Name(), parts, len(lines), strings.Join(lines, "\n"))
		}
	}
	b.Logf("%q: %d lines in the logs of %d nodes", parts, total, len(b.Nodes()))
	if total == 0 {
		b.Errorf("nobody logs %q", parts)
	}
}

// differs matches what may differ between two lines about the same thing: time, numbers, and everything from the first
// quoted part on, because a peer may choose that text.
var differs = regexp.MustCompile(`^time=\S+|\b[0-9a-f]{6,}\b|\d+|label \\".*`)

// nothingTwice checks that a node has not logged two warnings about the same thing.
func (b *testCluster) nothingTwice() {
	b.Helper()
	for _, n := range b.Nodes() {
		lines, err := n.Log().Lines("level=WARN")
		if err != nil {
			b.Fatal(err)
		}
		seen := map[string]string{}
		for _, line := range lines {
			key := differs.ReplaceAllString(line, "")
			if first, again := seen[key]; again {
				b.Errorf("%s warns twice:\n%s\n%s", n.Name(), first, line)
			}
			seen[key] = line
		}
		b.Logf("%s warned %d times", n.Name(), len(lines))
	}
}
