package embedded_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestTunnelsWaitInTheQueueOfLogins: the last device waits for longer than the timeouts of the SDK and of the node, and
// needs only one tunnel and one lookup of its identity.
func TestTunnelsWaitInTheQueueOfLogins(t *testing.T) {
	const devices = 90
	embedded(t, ringfleet.Config{LoginRate: 1}, func(t *testing.T, node *ringfleet.Node) {
		began := time.Now()
		var logins sync.WaitGroup
		var buses []*bus
		for i := range devices {
			user := invitation.User(fmt.Sprint("user", i))
			b := newBus(t, node, user)
			buses = append(buses, b)
			logins.Go(func() { b.login(t, user) })
		}
		logins.Wait()
		if took := time.Since(began); took < (devices-2)*time.Second || took > devices*time.Second {
			t.Errorf("%d logins took %v at one login a second", devices, took)
		}
		for i, b := range buses {
			up, _ := b.take()
			opens := len(slices.DeleteFunc(up, func(m string) bool { return !strings.HasPrefix(m, "open ") }))
			if opens != 1 || b.logins.Load() != 1 {
				t.Errorf("device %d has opened %d tunnels, and was identified %d times", i, opens, b.logins.Load())
			}
		}
	})
}

// TestAWaitingLoginIsOlderThanALoginThatOvertakesIt: under the policy single, the device that has logged in last stays.
func TestAWaitingLoginIsOlderThanALoginThatOvertakesIt(t *testing.T) {
	embedded(t, ringfleet.Config{LoginRate: 4, SingleDevice: true}, func(t *testing.T, node *ringfleet.Node) {
		var logins sync.WaitGroup
		for i := range 80 {
			user := invitation.User(fmt.Sprint("user", i))
			logins.Go(func() { newBus(t, node, user).login(t, user) })
		}
		synctest.Wait()
		var phone *client.Client
		logins.Go(func() { phone = newBus(t, node, "alice").login(t, "alice") })
		time.Sleep(3 * time.Second)
		tablet := testnode.Dial(t, node, client.Options{User: "alice", Device: "tablet"})
		logins.Wait()
		time.Sleep(10 * time.Second)
		if phone.Connected() || !tablet.Connected() {
			t.Errorf("connected: the phone: %v, the tablet: %v", phone.Connected(), tablet.Connected())
		}
	})
}
