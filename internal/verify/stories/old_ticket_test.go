package stories_test

import (
	"fmt"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// In these stories a modified app sends an old ticket and an Add after the end of its call.

func TestAHostWhoseTicketIsNotValidRingsNobody(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=2ms devices=multi media=unreported
		  0s dan opens ben cat
		  2s ben answers dan
		  6s dan keeps-ticket
		 32s dan hangs-up
		 67s dan reloads
		109s dan replays ann
	`)
	for _, r := range p.Rings {
		if r.Replayed && r.Rang != judge.Never {
			t.Errorf("%s rings at %v", r.Callee, r.Rang)
		}
	}
}

// Dan still rings in ben's ticket, but ann has invited him. The judge checks that he does not ring again.
func TestOnlyTheHostBringsBackTheRingsOfAnOpenCall(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1
		  0s ann opens ben cat dan
		  1s ben answers ann
		  2s cat answers ann
		  3s ann hangs-up
		  5s cat hangs-up
		  7s ben keeps-ticket
		  9s ben hangs-up
		100s ben resends dan
	`)
}

// Ben's device of the ticket is gone, so no home says that he has no leg.
func TestAnOldTicketReportsNoMemberAsLostWhoHasHungUp(t *testing.T) {
	t.Parallel()
	for name, beginning := range map[string]string{
		"an open call": "0s ben opens cat ann \n 1s cat answers ben \n 3s ann answers ben",
		"a group":      "0s ben dials cat \n 1s cat answers ben \n 2s ben adds ann \n 3s ann answers ben",
	} {
		for _, at := range sweep([]int{38, 80, 120, 290, 340}, 38, 120) {
			t.Run(fmt.Sprintf("%s, at %d s", name, at), func(t *testing.T) {
				p := script(t, "nodes=1 devices=multi \n"+beginning+fmt.Sprintf(`
					 5s cat keeps-ticket
					 7s ben reloads
					 8s ben joins
					30s ann hangs-up
					31s ben hangs-up
					%ds cat replays ann
					%ds ann holds
				`, at, at+80))
				var reasons []string
				for _, e := range p.sent("member_left") {
					if e.Member == "ann" {
						reasons = append(reasons, e.Reason)
					}
				}
				p.want("ann's member_left", reasons, "HUNG_UP")
			})
		}
	}
}

// The ticket does not know that ben has answered, and the directory has forgotten the call.
func TestTheOldTicketOfAWaitChangesNoRecord(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1 media=unreported
		  0s ann opens cat dan
		  1s cat answers ann
		  2s dan declines ann
		 21s cat transfers ben
		 22s ann keeps-ticket
		 30s ben answers cat
		 60s ben crashes
		500s ann replays ben
	`)
	p.wantHistory("ann", "50 s estimated")
	p.wantCallEnded("LOST 50 s estimated")
	p.wantMemberLeft("ann", "50 s of 59 s")
}

// The true end is one-sided, too, so only its reason and its time rank it.
func TestTheOldTicketOfAWaitShortensNoBill(t *testing.T) {
	t.Parallel()
	script(t, `nodes=1 media=unreported
		  0s ann opens cat dan
		  1s cat answers ann
		  2s dan declines ann
		 10s cat transfers ben
		 20s ann keeps-ticket
		 30s ben answers cat
		300s ben crashes
		300s a dies
		305s a recovers
		900s ann replays ben
	`).wantCallEnded("LOST 279 s estimated")
}

// Ben's true record is an estimate, because ann has crashed in the middle of his stay.
func TestAnOldTicketReplacesNoEstimateByAShorterStay(t *testing.T) {
	t.Parallel()
	script(t, `latency=20ms
		  0s ann opens cat dan ben
		  3s dan answers ann
		  8s ben answers ann
		 12s cat hangs-up
		 14s ann crashes
		 15s dan transfers ann
		 16s ben keeps-ticket
		 18s ann wakes
		 22s ann answers dan
		 71s ann hangs-up
		119s ben replays dan
	`).wantMemberLeft("ben", "56 s of 63 s")
}
