package main

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// A trip is the order to which calls belong. The zero value stands for no trip, and has no users.
type trip struct {
	id            string
	rider, driver invitation.User
	ended         time.Time // zero until the rider has arrived
	canceled      bool
}

func (t trip) isBetween(a, b invitation.User) bool {
	users := [2]invitation.User{t.rider, t.driver}
	return users == [2]invitation.User{a, b} || users == [2]invitation.User{b, a}
}

// database stands for your own database, which all your processes share.
type database struct {
	mu     sync.Mutex
	trips  map[string]trip
	latest map[invitation.User]string // the id of each user's latest trip
	bills  map[string]events.Bill
}

func newDatabase() *database {
	return &database{trips: map[string]trip{}, latest: map[invitation.User]string{}, bills: map[string]events.Bill{}}
}

// begin returns the id of a new trip.
func (db *database) begin(rider, driver invitation.User) string {
	db.mu.Lock()
	defer db.mu.Unlock()
	id := fmt.Sprint("trip-", len(db.trips)+1)
	db.trips[id] = trip{id: id, rider: rider, driver: driver}
	db.latest[rider], db.latest[driver] = id, id
	return id
}

func (db *database) end(id string) {
	db.update(id, func(t *trip) { t.ended = time.Now() })
}

func (db *database) cancel(id string) trip {
	return db.update(id, func(t *trip) { t.canceled = true })
}

func (db *database) update(id string, change func(*trip)) trip {
	db.mu.Lock()
	defer db.mu.Unlock()
	t, found := db.trips[id]
	if found {
		change(&t)
		db.trips[id] = t
	}
	return t
}

func (db *database) trip(id string) trip {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.trips[id]
}

func (db *database) latestTrip(user invitation.User) trip {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.trips[db.latest[user]]
}

// keepBill stores a bill by its id. A bill can be repeated or corrected, and the higher rank wins.
func (db *database) keepBill(bill events.Bill) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if bill.Rank > db.bills[bill.ID].Rank {
		db.bills[bill.ID] = bill
	}
}

// talkTime returns how long the rider of a trip has talked to its driver.
func (db *database) talkTime(id string) (sum time.Duration) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for _, bill := range db.bills {
		if bill.Tag == id && bill.User == string(db.trips[id].rider) {
			sum += time.Duration(bill.TalkMs) * time.Millisecond
		}
	}
	return sum
}
