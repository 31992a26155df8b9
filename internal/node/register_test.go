package node_test

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// payload decodes the payload of an envelope.
func payload(t *testing.T, envelope []byte) any {
	t.Helper()
	var kind cluster.Kind
	var data []byte
	for len(envelope) > 0 {
		field, wireType, n := protowire.ConsumeTag(envelope)
		envelope = envelope[max(n, 0):]
		size := protowire.ConsumeFieldValue(field, wireType, envelope)
		if n < 0 || size < 0 {
			t.Fatal("an envelope is malformed")
		}
		switch field {
		case 2:
			v, _ := protowire.ConsumeVarint(envelope)
			kind = cluster.Kind(v)
		case 7:
			data, _ = protowire.ConsumeBytes(envelope)
		}
		envelope = envelope[size:]
	}
	codec := peerwire.Codec{Now: func() mono.Time { return 0 }}
	p, err := codec.Decode(kind, data)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// fates drops and delays messages between the homes of different nodes, by their content.
type fates struct {
	mu   sync.Mutex
	home func(*facts.Message) peers.Fate
	hurt int // how many were lost or late
}

func (f *fates) options(t *testing.T) peers.NetworkOptions {
	return peers.NetworkOptions{Fault: func(_, _ string, envelope []byte) (fate peers.Fate) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if m, ok := payload(t, envelope).(*facts.Message); ok {
			fate = f.home(m)
		}
		if fate != (peers.Fate{}) {
			f.hurt++
		}
		return fate
	}}
}

func (f *fleet) sessions() (n int) {
	for _, node := range f.Nodes() {
		n += node.Status().Sessions
	}
	return n
}

// dial connects the given number of users to the nodes of f.
func (f *fleet) dial(users int, device invitation.Device) (clients []*client.Client) {
	f.t.Helper()
	for i := range users {
		user := invitation.User("user" + string(rune('a'+i)))
		cl, err := client.Dial(f.t.Context(), f, client.Options{User: user, Device: device})
		if err != nil {
			f.t.Fatal(err)
		}
		clients = append(clients, cl)
	}
	return clients
}

// comeAndGo connects users, drops their connections, and returns the users.
func (f *fleet) comeAndGo(users int) (gone presences) {
	f.t.Helper()
	clients := f.dial(users, "d")
	if n := f.sessions(); n != users {
		f.t.Fatalf("%d sessions of %d users", n, users)
	}
	gone = presences{}
	for _, cl := range clients {
		gone[cl.User()] = invitation.PresenceOffline
		_ = cl.Close()
	}
	return gone
}

// areForgotten checks that the nodes have no state of the users, and report them as offline.
func (f *fleet) areForgotten(t *testing.T, gone presences) {
	t.Helper()
	synctest.Wait()
	if n := f.sessions(); n != 0 {
		t.Errorf("%d sessions are left", n)
	}
	watcher := dial(t, f.Nodes()[0], client.Options{User: "watcher"})
	if got, err := watcher.Presence(t.Context(), slices.Collect(maps.Keys(gone))...); err != nil ||
		!maps.Equal(got, gone) {
		t.Errorf("users who have gone are %v, %v", got, err)
	}
	_ = watcher.Close()
}

// TestDisconnectsAreLost: the directory learns that devices are offline although the first messages about it are lost.
func TestDisconnectsAreLost(t *testing.T) {
	var fates fates
	inBubble(t, func() peers.NetworkOptions {
		begin := time.Now()
		fates.hurt = 0
		fates.home = func(m *facts.Message) peers.Fate {
			return peers.Fate{Lost: m.Register != nil && m.Register.Place.Lost && time.Since(begin) < 20*time.Second}
		}
		return fates.options(t)
	}, func(t *testing.T, f *fleet) {
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		gone := f.comeAndGo(24)
		time.Sleep(70 * time.Second) // the grace, and two turns
		f.areForgotten(t, gone)
		if fates.hurt < 12 {
			t.Errorf("%d messages were lost", fates.hurt)
		}
		f.StopAll()
	})
}

// TestLoginsAreLate: the directory learns that devices are offline although the messages about their logins arrive long
// after the disconnects, and the answers to these messages are lost.
func TestLoginsAreLate(t *testing.T) {
	const late = 4 * time.Minute
	var fates fates
	inBubble(t, func() peers.NetworkOptions {
		begin, seen := time.Now(), map[facts.Device]bool{}
		fates.hurt = 0
		fates.home = func(m *facts.Message) (fate peers.Fate) {
			switch age := time.Since(begin); {
			case m.Registered != nil:
				fate.Lost = age >= late && age < late+10*time.Second
			case m.Register != nil && !m.Register.Place.Lost && !seen[m.From.Device]: // its repetition is not late
				seen[m.From.Device] = true
				fate.Delay = late
			}
			return fate
		}
		return fates.options(t)
	}, func(t *testing.T, f *fleet) {
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		gone := f.comeAndGo(24)
		time.Sleep(late - time.Minute)
		f.areForgotten(t, gone)
		time.Sleep(time.Minute + 80*time.Second)
		f.areForgotten(t, gone)
		if fates.hurt < 12 {
			t.Errorf("%d messages were lost or late", fates.hurt)
		}
		f.StopAll()
	})
}

// TestEndingsAreLost: the login of a device ends when the user logs in on another device, although the first message
// that ends the login is lost.
func TestEndingsAreLost(t *testing.T) {
	var fates fates
	inBubble(t, func() peers.NetworkOptions {
		begin := time.Now()
		fates.hurt = 0
		fates.home = func(m *facts.Message) peers.Fate {
			return peers.Fate{Lost: m.Registered != nil && m.Registered.End != 0 && time.Since(begin) < 20*time.Second}
		}
		return fates.options(t)
	}, func(t *testing.T, f *fleet) {
		f.Config.SingleDevice = true
		for _, name := range []string{"a", "b", "c"} {
			f.Start(name)
		}
		older, newer := f.dial(24, "d1"), f.dial(24, "d2")
		time.Sleep(40 * time.Second)
		for i := range older {
			if older[i].Connected() || !newer[i].Connected() {
				t.Errorf("%s: the older device is connected: %v, the newer: %v", older[i].User(), older[i].Connected(),
					newer[i].Connected())
			}
		}
		if fates.hurt == 0 {
			t.Error("nothing was lost")
		}
		for _, cl := range slices.Concat(older, newer) {
			_ = cl.Close()
		}
		f.StopAll()
	})
}
