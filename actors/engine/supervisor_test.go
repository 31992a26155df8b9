package engine

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/asynkron/protoactor-go/actor"
)

// TestSupervisor checks the directive that protoactor applies after each kind of panic, and which actor handles the
// message that was waiting. protoactor's default strategy would restart the actor, and stop it after ten panics.
func TestSupervisor(t *testing.T) {
	type handled struct {
		pid   *actor.PID
		count int // the actor's state: how many messages it has received
	}
	for name, test := range map[string]struct {
		onPanic   func(c *Context)
		panics    int
		directive actor.Directive
		survives  bool
	}{
		"resumes with the state": {func(*Context) {}, 20, actor.ResumeDirective, true},
		"OnPanic leaves":         {(*Context).Leave, 1, actor.ResumeDirective, false},
		"OnPanic panics":         {func(*Context) { panicOnPurpose() }, 1, actor.StopDirective, false},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
			bubble(t, Options{Logger: logger}, func(t *testing.T, sys *System) {
				var decisions []*actor.SupervisorEvent
				sys.ActorSystem().EventStream.Subscribe(func(event any) {
					if decision, ok := event.(*actor.SupervisorEvent); ok {
						decisions = append(decisions, decision)
					}
				})
				var got []handled
				dir := NewDirectory(sys, DirectoryOptions[int]{Activate: func(int, any) Behavior {
					count := 0
					return &funcs{
						receive: func(c *Context, msg any) {
							count++
							if msg == "private" {
								panicOnPurpose()
							}
							got = append(got, handled{c.PID(), count})
						},
						onPanic: func(c *Context, _ any, _ []byte, _ any) { test.onPanic(c) },
					}
				}})
				sys.DeliverAndRun(func() { // meanwhile all messages wait in the first actor's mailbox
					tell(t, dir, 1, "first")
					for range test.panics {
						tell(t, dir, 1, "private")
					}
					tell(t, dir, 1, "last")
				})
				synctest.Wait()

				if len(got) != 2 || len(decisions) != test.panics {
					t.Fatalf("%d handled messages and %d decisions, want 2 and %d", len(got), len(decisions), test.panics)
				}
				first, last := got[0], got[1]
				for _, d := range decisions {
					if d.Directive != test.directive || !d.Child.Equal(first.pid) {
						t.Errorf("got %v for %v, want %v for %v", d.Directive, d.Child, test.directive, first.pid)
					}
				}
				count := 1
				if test.survives {
					count = test.panics + 2
				}
				if last.pid.Equal(first.pid) != test.survives || last.count != count {
					t.Errorf("the first message was handled by %+v, the last by %+v", first, last)
				}
				if strings.Contains(log.String(), "private") {
					t.Errorf("the log contains the message:\n%s", &log)
				}
			})
		})
	}
}
