package stories_test

import (
	"fmt"
	"testing"
	"time"
)

// wantBills checks a user's bills in all calls, such as "call 1: 7 s".
func (p played) wantBills(user string, want ...string) {
	p.t.Helper()
	var got []string
	for i, call := range p.Calls() {
		for _, b := range p.BillsOf(user, call) {
			got = append(got, fmt.Sprintf("call %d: %s", i+1, secondsOfMs(b.TalkMs)))
		}
	}
	p.want(user+"'s bills", got, want...)
}

// wantRecords checks the times in a user's history, the newest first.
func (p played) wantRecords(user string, want ...string) {
	p.t.Helper()
	var got []string
	for _, r := range p.History[user] {
		if r.Ended {
			got = append(got, seconds(r.Talk))
		}
	}
	p.want(user+"'s history", got, want...)
}

// callsWithOneKey returns a story in which ann talks to ben for 1, 9 and 11 s. during happens 0.5 s after each answer.
func callsWithOneKey(during string) string {
	story := "nodes=1 lies=true\n"
	for i, talk := range []time.Duration{time.Second, 9 * time.Second, 11 * time.Second} {
		at := time.Duration(i) * 10 * time.Minute
		answer := at + time.Second
		story += fmt.Sprintf("%v ann dials ben \n %v ben answers ann \n", at, answer)
		story += fmt.Sprintf("%v %s \n %v ann hangs-up \n", answer+time.Second/2, during, answer+talk)
		for _, user := range []string{"ann", "ben"} {
			story += fmt.Sprintf("%v %s logs-out \n %v %[2]s starts \n", at+20*time.Second, user, at+9*time.Minute)
		}
	}
	return story
}

func TestEachCallWithOneKeyHasItsOwnBillsAndRecord(t *testing.T) {
	t.Parallel()
	for name, during := range map[string]string{"calls of two": "ann holds", "groups": "ann adds cat"} {
		t.Run(name, func(t *testing.T) {
			p := script(t, callsWithOneKey(during))
			for _, l := range p.Legs {
				p.want("the id of an invitation", []string{l.Invitation}, p.Legs[0].Invitation)
			}
			for _, user := range []string{"ann", "ben"} {
				p.wantBills(user, "call 1: 1 s", "call 2: 9 s", "call 3: 11 s")
				p.wantRecords(user, "11 s", "9 s", "1 s")
			}
		})
	}
}

func TestFirstTicketsDoNotShortenABill(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ story, want string }{
		"a page is closed": {"21s ann crashes \n 150s ann starts", "20 s"},
		"a hang-up":        {"21s ann hangs-up", "20 s"},
		"a group": {
			"3s ann adds cat \n 5s cat answers ann \n 9s cat hangs-up \n 21s ann crashes \n 150s ann starts", "20 s",
		},
	} {
		for _, verb := range []string{"repeats-end", "repeats-call"} {
			t.Run(name+", "+verb, func(t *testing.T) {
				const beginning = "nodes=1 media=unreported lies=true \n 0s ann dials ben \n 1s ben answers ann \n"
				p := script(t, beginning+c.story+fmt.Sprintf(`
					170s a restarts
					200s ann %[1]s 0
					200s ben %[1]s 0
					220s ann holds
				`, verb))
				if len(p.sent("call_ended")) < 2 {
					t.Error("the old tickets have caused no event")
				}
				p.wantBills("ann", "call 1: "+c.want)
				p.wantRecords("ben", c.want)
			})
		}
	}
}

// A stopping node has given ben the last ticket, and the store has no draft.
func TestFirstTicketsDoNotShortenTheTimeInALaterTicket(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1 media=unreported lies=true
		  0s ann dials ben
		  1s ben answers ann
		 20s store goes-down
		 55s ann crashes
		 56s a restarts
		 70s ben hangs-up
		100s store comes-up
		200s ann starts
		210s a restarts
		230s ann repeats-end 0
		230s ben repeats-end 0
		250s ann holds
	`)
	p.wantBills("ann", "call 1: 54 s")
}

// Only the draft in the store knows the time up to the last heartbeat.
func TestFirstTicketsDoNotDeleteADraft(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1 lies=true
		  0s ann dials ben
		  1s ben answers ann
		250s ann crashes
		250s ben crashes
		250s cluster dies
		255s cluster recovers
		256s ann starts
		256s ben starts
		300s ann repeats-end 0
		300s ben repeats-end 0
		310s ann holds
	`)
	p.wantBills("ann", "call 1: 238 s")
}

// Ben's node has no proof of the call when he leaves it. Ann then returns with the same time.
func TestTheReturnOfTheOtherSideProvesTheBills(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=20ms
		  0s ann dials ben
		  4s ben answers ann
		 98s ann falls-silent
		109s cluster replaces-key
		114s backend logs-out ben
	`)
	p.wantBills("ann", "call 1: 110 s")
}

// The clocks jump, so that the ring seems to have lasted for nine minutes when its host changes nodes.
func TestAnOpenCallWithALongRingKeepsItsHost(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=3 latency=20ms
		 1s ann opens ben cat
		 4s a is-off 9m
		 4s b is-off 9m
		 4s c is-off 9m
		 5s a dies
		25s ben answers ann
		28s cat answers ann
		90s ann hangs-up
	`)
	p.wantBills("ann", "call 1: 65 s")
}

func TestACallKeepsItsIDAfterANewKeyAlthoughAClockWasAhead(t *testing.T) {
	t.Parallel()
	p := script(t, `nodes=1
		 0s a is-off 90s
		 1s ann dials ben
		 2s ben answers ann
		25s a is-off 0s
		26s cluster replaces-key
		50s ann hangs-up
	`)
	p.wantBills("ann", "call 1: 48 s")
}

func TestASecondGroupWithAReusedKeyKeepsItsMembers(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=3 latency=20ms devices=multi media=unreported lies=true
		  0s ann dials ben
		  1s ben answers ann
		 16s ben transfers cat
		 18s cat answers ben
		330s ann hangs-up
		349s ann logs-out
		349s ben logs-out
		352s ann starts
		352s ben starts
		352s cat starts
		356s ann dials ben
		360s ben answers ann
		383s ben adds cat
		388s cat answers ben
	`).wantBills("cat", "call 1: 312 s", "call 2: 9 s")
}

func TestAMemberWhoReturnsLaterCorrectsTheOneSidedBillsOfAGroup(t *testing.T) {
	t.Parallel()
	script(t, `
		nodes=1 latency=20ms media=unreported limit=2m22s
		  1s ben dials ann
		  3s ann answers ben
		  4s ben adds dan
		  5s dan declines ben
		 98s ann disconnects
		 99s a dies
		176s a recovers
		195s ann reconnects
	`).wantBills("ann", "call 1: 142 s")
}
