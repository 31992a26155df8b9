package home

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// A home registers a call's "busy" under its node's lease, so that it need not renew it. In return it must end that
// state at each node that it has told, including the user's former owners, which may become owners again.

// leasedBusyTime is how long the "busy" of a registration lasts even without a lease, if the home has not been renewing
// it. The owner may be too new to hold a lease yet.
const leasedBusyTime = time.Minute

// busyLease is what a home has registered under leases.
type busyLease struct {
	term    uint32        // of the last Register; 0: it had none
	holders facts.Members // the nodes that may keep the user busy
}

// BusyLeased reports whether the directory keeps the user busy without a further [Home.SetCalls].
func (h *Home) BusyLeased() bool { return h.readLazy().lease.term != 0 }

// leaseTerm returns the term for a Register now, or 0. While the device has set a Busy itself, the home keeps renewing,
// because the text of that Busy may expire before the call ends.
func (h *Home) leaseTerm(s *Step) uint32 {
	if s.Leases == nil || !h.inCall() || s.Now < h.readLazy().busy.Until {
		return 0
	}
	return s.Leases.Term(h.registration.owner)
}

// followLease starts a round if the directory needs another term. The caller sends the Register.
func (h *Home) followLease(s *Step) {
	r, term := &h.registration, h.leaseTerm(s)
	if term == h.readLazy().lease.term {
		return
	}
	l := &h.writeLazy().lease
	l.term = term
	r.start(s.Now)
	if term != 0 && !l.holders.Has(r.owner) {
		l.holders = append(l.holders, r.owner)
	}
}

// settleLease ends the leased "busy" of a user whose calls are over.
func (h *Home) settleLease(s *Step) {
	switch {
	case len(h.readLazy().lease.holders) == 0, h.inCall():
	case h.registration.done():
		h.lazy.lease.holders = slices.DeleteFunc(h.lazy.lease.holders, func(m facts.Member) bool {
			return m == h.registration.owner
		})
		h.RevokeBusy(s.Leases)
	case h.Done(s.Now):
		h.RevokeBusy(s.Leases)
	}
}

// RevokeBusy ends everything that the home has registered under leases. The host calls it for a home that it drops
// before Done.
func (h *Home) RevokeBusy(leases Leases) {
	if h.lazy == nil {
		return
	}
	for _, holder := range h.lazy.lease.holders {
		leases.RevokeBusy(holder, h.device, h.place.Number, uint64(h.registration.round))
	}
	h.lazy.lease = busyLease{}
}
