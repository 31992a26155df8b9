package gateway

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// busyNode has a login queue whose batches end when the test says so.
type busyNode struct {
	*turnQueue
	idle chan struct{}

	mu                sync.Mutex
	arrived           int
	entered, rejected []int
}

func newBusyNode() *busyNode {
	n := &busyNode{idle: make(chan struct{})}
	n.turnQueue = &turnQueue{batch: 2, left: 2, awaitQueues: func() { <-n.idle }}
	return n
}

// arrive lets connections arrive one after the other. They are numbered from 1.
func (n *busyNode) arrive(count int) {
	for range count {
		n.arrived++
		number := n.arrived
		go func() {
			ok := n.await()
			n.mu.Lock()
			defer n.mu.Unlock()
			if ok {
				n.entered = append(n.entered, number)
			} else {
				n.rejected = append(n.rejected, number)
			}
		}()
		synctest.Wait()
	}
}

func (n *busyNode) want(t *testing.T, entered, rejected []int) {
	t.Helper()
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	slices.Sort(n.entered)
	slices.Sort(n.rejected)
	if !slices.Equal(n.entered, entered) || !slices.Equal(n.rejected, rejected) {
		t.Errorf("%v have entered and %v were rejected, want %v and %v", n.entered, n.rejected, entered, rejected)
	}
	n.entered, n.rejected = nil, nil
}

func TestLoginsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newBusyNode()
		defer close(n.idle)
		n.arrive(6)
		n.want(t, []int{1, 2}, nil)
		n.idle <- struct{}{}
		n.want(t, []int{5, 6}, nil)

		time.Sleep(time.Second)
		n.arrive(1)
		time.Sleep(maxUntoldWait - time.Second)
		n.want(t, nil, []int{3, 4})
		n.idle <- struct{}{}
		n.arrive(2)
		n.want(t, []int{7, 8}, nil)
	})
}

func TestFullLoginQueueRejectsTheOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newBusyNode()
		defer close(n.idle)
		n.arrive(2 + maxUntold + 1)
		n.want(t, []int{1, 2}, []int{3})
	})
}
