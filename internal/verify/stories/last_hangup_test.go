package stories_test

import (
	"fmt"
	"testing"
	"time"
)

// Each home learns of the other hang-ups only after its own.
func TestAnOpenCallStopsRingingWhenAllHangUpAtOnce(t *testing.T) {
	t.Parallel()
	orders := [][3]string{{"ann", "ben", "cat"}, {"ben", "ann", "cat"}, {"ben", "cat", "ann"}}
	gaps := sweep([]time.Duration{0, time.Millisecond, 3 * time.Millisecond, 5 * time.Millisecond}, 0, 3*time.Millisecond)
	for _, order := range orders {
		for _, gap := range gaps {
			t.Run(fmt.Sprint(order, gap), func(t *testing.T) {
				steps := "0s ann opens ben cat dan \n 1s ben answers ann \n 2s cat answers ann \n 50s ann holds \n"
				for i, user := range order {
					steps += fmt.Sprintln(10*time.Second+time.Duration(i)*gap, user, "hangs-up")
				}
				script(t, steps).wantStopped("dan", "10 s")
			})
		}
	}
}

// The host's home asks the members only every 3 s, and their homes may have forgotten the call by then.
func TestAnOpenCallStopsRingingWhenItsLastMembersHangUp(t *testing.T) {
	t.Parallel()
	script(t, `
		0s ann opens ben cat dan
		1s ben answers ann
		2s cat answers ann
		10s ann hangs-up
		49s ben hangs-up
		49s cat hangs-up
		55s ann holds
	`).wantStopped("dan", "49 s")
}
