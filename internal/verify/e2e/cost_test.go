package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/placement"
	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// These tests count what a whole call costs the nodes, so that a feature cannot raise the cost unnoticed. If a feature
// needs more, raise the number here, and in docs/operators/performance.md.

func TestAWholeCallsMessagesBetweenNodes(t *testing.T) {
	want := map[string]int{
		"home sync":       7,  // the handshake
		"replicas":        8,  // copies of the invitation's location and outcome, and their acknowledgements
		"call sync":       11, // 3 to pair the legs, 4 for the answer, 2 for the media, 2 for the hang-up
		"call text":       36, // 18 texts. Each is acknowledged at once, because no earlier text is unacknowledged
		"home register":   4,  // both users are busy, and then free
		"home registered": 4,
	}
	synctest.Test(t, func(t *testing.T) {
		network := &orderedNetwork{messages: map[string]int{}}
		pair := startPair(t, link.NetworkOptions{Fault: network.carry}, "a", "b", "c", "d")
		network.take()
		pair.call(t)
		if got := network.take(); !maps.Equal(got, want) {
			t.Errorf("the messages are\n%v, want\n%v", got, want)
		}
	})
}

// TestAWholeCallsFrames lets each side send its texts in one go, as an app does with the candidates that it has gathered
// during the ring. Both users have their entries in the directory on their own nodes.
func TestAWholeCallsFrames(t *testing.T) {
	want := map[string]int{
		"> send": 1, "> accept": 1, "> word": 4, "< answer": 2, "< local": 3, "< remote": 3, // the handshake
		"< ice":         2,
		"> leg":         9, // each side opens, answers, has media and ends; the callee is busy earlier
		"< leg":         8, // each side is paired, gets a ticket, sees the end and settles
		"> callMessage": 3, // two bundles; the second one acknowledges the first
		"< callMessage": 3,
	}
	wantSyncs := 12 // 3 to pair the legs, 4 for the answer, 2 for the media, 3 for the hang-up
	// With one thread, a client's writer runs only after its app has sent all texts.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		network := &orderedNetwork{messages: map[string]int{}}
		pair := startPair(t, link.NetworkOptions{Fault: network.carry}, "a", "b")
		pair.inOneGo = true
		network.take()
		pair.frames.take()
		pair.call(t)
		if got := pair.frames.take(); !maps.Equal(got, want) {
			t.Errorf("the frames are\n%v, want\n%v", got, want)
		}
		if got := network.take()["call sync"]; got != wantSyncs {
			t.Errorf("the legs send %d Syncs, want %d", got, wantSyncs)
		}
	})
}

// TestAWholeCallsTimers counts the deadlines of all actors, until long after the hang-up. An expiry costs much more
// than setting a timer, because it runs the actor.
func TestAWholeCallsTimers(t *testing.T) {
	for _, c := range []struct {
		name                 string
		nodes                []string
		mostSet, mostExpired float64
	}{
		{"one node", []string{"a"}, 30, 2},
		{"four nodes", []string{"a", "b", "c", "d"}, 31, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
			synctest.Test(t, func(t *testing.T) {
				pair := startPair(t, link.NetworkOptions{Fault: new(orderedNetwork).carry}, c.nodes...)
				changes := func(change string) (sum float64) {
					for _, node := range pair.nodes {
						sum += metricOf(t, node, "ringfleet_timer_changes_total", change)
					}
					return sum
				}
				setBefore, expiredBefore := changes("set"), changes("expired")
				pair.call(t)
				time.Sleep(time.Minute)
				set, expired := changes("set")-setBefore, changes("expired")-expiredBefore
				t.Logf("a call sets %v timers, and %v expire", set, expired)
				if set == 0 || set > c.mostSet || expired > c.mostExpired {
					t.Errorf("want 1 to %v timers, of which at most %v expire", c.mostSet, c.mostExpired)
				}
			})
		})
	}
}

// TestAWholeCallsAllocations must not run in parallel, because it reads the heap profile of the process.
func TestAWholeCallsAllocations(t *testing.T) {
	if info, _ := debug.ReadBuildInfo(); slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("with the race detector, sync.Pool drops objects at random")
	}
	for _, c := range []struct {
		name  string
		nodes []string
		most  int64
	}{
		{"one node", []string{"a"}, 710},
		{"four nodes", []string{"a", "b", "c", "d"}, 1_540},
	} {
		t.Run(c.name, func(t *testing.T) {
			// The pools have a part for each processor, and a garbage collection empties them.
			defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
			defer debug.SetGCPercent(debug.SetGCPercent(-1))
			synctest.Test(t, func(t *testing.T) {
				network := new(orderedNetwork)
				pair := startPair(t, link.NetworkOptions{Fault: network.carry}, c.nodes...)
				const calls = 10
				pair.call(t) // the first call fills the pools and the maps
				byFunction := allocationsInNodes(func() {
					for range calls {
						pair.call(t)
					}
				})
				maps.DeleteFunc(byFunction, func(name string, _ int64) bool { return renewsLeases.MatchString(name) })
				var total int64
				var list strings.Builder
				mostFirst := func(a, b string) int { return cmp.Compare(byFunction[b], byFunction[a]) }
				for _, name := range slices.SortedFunc(maps.Keys(byFunction), mostFirst) {
					total += byFunction[name]
					fmt.Fprintf(&list, "%7.1f %s\n", float64(byFunction[name])/calls, name)
				}
				t.Logf("%d allocations for a call:\n%s", total/calls, &list)
				if got := total / calls; got > c.most || got < c.most*9/10 {
					t.Errorf("a call takes %d allocations, want %d to %d", got, c.most*9/10, c.most)
				}
			})
		})
	}
}

// renewsLeases matches the functions that allocate as time passes, with or without calls.
var renewsLeases = regexp.MustCompile(`^internal/(core/lease\.|peer/peerwire\.(parseLease|leaseMessage))`)

// callingPair is two clients that call each other as the SDKs' connect does, in JSON.
type callingPair struct {
	nodes          []*ringfleet.Node
	caller, callee *client.Client
	rings          chan *client.Call
	frames         frameCounter
	inOneGo        bool // each side sends its texts without a pause
}

// call makes a whole call. Its steps are apart in time, so that the scheduler cannot change which frames a node gets
// together.
func (p *callingPair) call(t *testing.T) {
	t.Helper()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const step = 20 * time.Millisecond
	outgoing, err := p.caller.Call(t.Context(), p.callee.User(), client.CallOptions{})
	must(nil, err)
	incoming := <-p.rings
	time.Sleep(time.Second)
	must(outgoing.ICEConfiguration(t.Context()))
	must(incoming.ICEConfiguration(t.Context()))
	must(nil, incoming.Accept(t.Context(), ""))
	must(outgoing.Answered(t.Context()))
	for _, sides := range [][2]*client.Call{{outgoing, incoming}, {incoming, outgoing}} {
		texts := slices.Repeat([]string{strings.Repeat("a=x\r\n", 40)}, 9) // a description and eight candidates
		texts[0] = strings.Repeat("a=x\r\n", 1_200)
		together := 1
		if p.inOneGo {
			together = len(texts)
		}
		for batch := range slices.Chunk(texts, together) {
			time.Sleep(step)
			for _, text := range batch {
				must(nil, sides[0].Send(text))
			}
			for range batch {
				must(sides[1].Receive(t.Context()))
			}
		}
	}
	for _, side := range []*client.Call{outgoing, incoming} {
		time.Sleep(step)
		side.ReportMedia(true)
	}
	time.Sleep(time.Second)
	outgoing.HangUp("")
	must(outgoing.Ended(t.Context()))
	must(incoming.Ended(t.Context()))
	time.Sleep(time.Second)
}

// startPair starts nodes, and connects a pair. With four nodes, each of the two devices and each of their entries in
// the directory is on a node of its own.
func startPair(t *testing.T, options link.NetworkOptions, names ...string) *callingPair {
	t.Helper()
	config := ringfleet.Config{TURN: ice.Config{URLs: []string{"stun:stun.example.com"}}}
	nodes := testnode.StartCluster(t, options, config, names...)
	time.Sleep(time.Minute)
	table, err := placement.New(names)
	if err != nil {
		t.Fatal(err)
	}
	ownedBy := func(node int, prefix string) invitation.User {
		for i := 0; ; i++ {
			user := invitation.User(fmt.Sprint(prefix, i))
			if owner, _ := table.Owner(invitation.ShardOf(user)); owner == names[node%len(names)] {
				return user
			}
		}
	}
	p := &callingPair{nodes: nodes, rings: make(chan *client.Call, 1)}
	p.caller = dialCounted(t, nodes[0], ownedBy(2, "alice"), &p.frames)
	p.callee = dialCounted(t, nodes[1%len(nodes)], ownedBy(3, "bob"), &p.frames)
	p.callee.OnCall(func(call *client.Call) { p.rings <- call })
	time.Sleep(time.Second)
	return p
}

func dialJSON(t *testing.T, node *ringfleet.Node, user invitation.User) *client.Client {
	t.Helper()
	return dialCounted(t, node, user, new(frameCounter))
}

func dialCounted(t *testing.T, node *ringfleet.Node, user invitation.User, frames *frameCounter) *client.Client {
	t.Helper()
	server := testnode.Serve(t, node)
	t.Cleanup(server.Close)
	carrier := &client.WebSocket{
		URLs: []string{"ws://127.0.0.1"}, JSON: true,
		NetDial: func(context.Context, string, string) (net.Conn, error) {
			conn, err := server.Dial()
			return &countedConn{Conn: conn, frames: frames}, err
		},
	}
	return testnode.Dial(t, carrier, client.Options{User: user, Device: "phone", Joinable: true})
}

// orderedNetwork counts the messages between nodes by kind. No two of them arrive at the same time, so on a fake clock
// the nodes have handled each message before the next one arrives.
type orderedNetwork struct {
	mu       sync.Mutex
	messages map[string]int // nil: nothing is counted
	last     time.Time      // when the last message arrives
}

func (n *orderedNetwork) carry(_, _ string, envelope []byte) link.Fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.messages != nil {
		n.messages[kindOf(envelope)]++
	}
	delay := max(time.Millisecond, time.Until(n.last)+time.Microsecond)
	n.last = time.Now().Add(delay)
	return link.Fate{Delay: delay}
}

// take returns the counts, and resets them.
func (n *orderedNetwork) take() map[string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer clear(n.messages)
	return maps.Clone(n.messages)
}

// kindOf names the message in an envelope, for example "call sync". A message that is malformed has no exact name.
func kindOf(data []byte) string {
	envelope := new(peerpb.Envelope)
	_ = proto.Unmarshal(data, envelope)
	kind := strings.ToLower(strings.TrimPrefix(envelope.GetKind().String(), "KIND_"))
	payload, ok := map[string]proto.Message{"home": new(peerpb.HomeMessage), "call": new(peerpb.CallEnvelope)}[kind]
	if !ok || proto.Unmarshal(envelope.GetPayload(), payload) != nil {
		return kind
	}
	m := payload.ProtoReflect()
	return kind + " " + string(m.WhichOneof(m.Descriptor().Oneofs().ByName("message")).Name())
}

// allocationsInNodes returns how many objects the nodes allocate while f runs, by function. It leaves out the clients
// and the connections in memory. Nothing else may run in the process meanwhile.
func allocationsInNodes(f func()) map[string]int64 {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	before := heapProfile()
	f()
	byFunction := map[string]int64{}
	for stack, objects := range heapProfile() {
		if objects == before[stack] {
			continue
		}
		if name := allocatorInNode(stack); name != "" {
			byFunction[name] += objects - before[stack]
		}
	}
	return byFunction
}

// heapProfile returns how many objects each stack has allocated so far.
func heapProfile() map[[32]uintptr]int64 {
	runtime.GC() // the profile ends with the last collection
	var records []runtime.MemProfileRecord
	n, complete := runtime.MemProfile(nil, true)
	for !complete {
		records = make([]runtime.MemProfileRecord, 2*n)
		n, complete = runtime.MemProfile(records, true)
	}
	objects := map[[32]uintptr]int64{}
	for _, r := range records[:n] {
		objects[r.Stack0] += r.AllocObjects
	}
	return objects
}

// allocatorInNode returns the innermost function of this module in a stack, or "" if the stack is not a node's.
func allocatorInNode(stack [32]uintptr) (name string) {
	const module = "github.com/ringfleet/ringfleet/"
	frames := runtime.CallersFrames(stack[:])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		function, ours := strings.CutPrefix(frame.Function, module)
		switch {
		case strings.HasPrefix(function, "net.(*pipe"), strings.HasPrefix(function, "cluster/link."):
			return ""
		case !ours:
			continue
		}
		name = cmp.Or(name, function)
		for _, part := range []string{"internal/gateway", "actors", "cluster", "internal/node"} { // no client imports these
			if strings.HasPrefix(function, part) {
				return name
			}
		}
	}
	return ""
}
