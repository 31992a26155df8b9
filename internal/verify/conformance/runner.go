package conformance

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/conversation"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
)

// A runner is one run of the command.
type runner struct {
	options
	report *report
	stderr io.Writer

	reference     *sdk // the Go SDK, which plays the other side
	tested        []*sdk
	conversations []conversation.Conversation
	sites         *sites
	scenes        atomic.Int64 // numbers the scenes

	mu     sync.Mutex
	fronts []*front.Front // they keep their ports until the adapters have stopped
}

func (r *runner) run(ctx context.Context) (err error) {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	if r.sites, err = newSites(r.node); err != nil {
		return err
	}
	defer r.sites.close()
	if r.mixed > 0 {
		r.runPart("mixed calls", func() { r.runMixed(ctx) })
	} else {
		for _, k := range r.tested {
			r.runPart(k.name, func() { r.test(ctx, k) })
		}
		if len(r.tested) > 1 && r.only.MatchString(allInOneCall.name) {
			r.runPart("all SDKs", func() {
				r.record(ctx, "all", allInOneCall.name, func() error { return r.play(ctx, allInOneCall, r.reference, noRole) })
			})
		}
	}
	total := r.report.total
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if total == (counts{}) {
		return fmt.Errorf("no test matches %q", r.only)
	}
	r.report.printf("%d passed, %d failed", total.passed, total.failed)
	return nil
}

// prepare loads the conversations, and finds and builds the adapters.
func (r *runner) prepare(ctx context.Context) error {
	module, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return fmt.Errorf("finding the checkout of ringfleet, in which this command must run: %w", err)
	}
	folder := filepath.Join(strings.TrimSpace(string(module)), "sdk", "conformance")
	if r.conversations, err = conversation.Load(os.DirFS(filepath.Join(folder, "conversations"))); err != nil {
		return err
	}
	all, err := findSDKs(filepath.Join(folder, "adapters"))
	if err != nil {
		return err
	}
	picked, err := pick(all, append([]string{"go"}, strings.FieldsFunc(r.sdks, isSeparator)...)...)
	if err != nil {
		return err
	}
	r.reference, r.tested = picked[0], picked[1:]
	if len(r.adapter) > 0 {
		r.tested = append(r.tested, &sdk{name: "adapter", command: r.adapter})
	}
	if len(r.tested) == 0 {
		r.tested = all
	}
	for _, k := range all {
		if !r.noBuild && (k == r.reference || slices.Contains(r.tested, k)) {
			if err := k.build(ctx, r.stderr); err != nil {
				return err
			}
		}
	}
	return nil
}

func isSeparator(r rune) bool { return r == ',' || r == ' ' }

// runPart runs tests, prints their counts, and stops what they have left behind.
func (r *runner) runPart(name string, tests func()) {
	began := time.Now()
	tests()
	if err := r.sites.takeFaults(); err != nil {
		r.report.add(name+"/push-providers", 0, err)
	}
	r.reference.stop()
	for _, k := range r.tested {
		k.stop()
	}
	for _, f := range r.fronts {
		f.Close()
	}
	r.fronts = nil
	r.report.endPart(name, time.Since(began))
}

// test runs the conversations and the scenarios with one SDK.
func (r *runner) test(ctx context.Context, k *sdk) {
	var running sync.WaitGroup
	all := scenarios()
	if r.tunnel { // conversations have a fake network, and so no tunnel
		all = slices.Concat(tunnelScenarios, all)
	} else {
		running.Go(func() { r.converse(ctx, k) })
	}
	slots := make(chan struct{}, r.parallel)
	for _, sc := range all {
		for _, part := range sc.roles() {
			name := sc.nameIn(part)
			if !r.only.MatchString(name) || ctx.Err() != nil {
				continue
			}
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				r.record(ctx, k.name, name, func() error { return r.play(ctx, sc, k, part) })
			})
		}
	}
	running.Wait()
}

// converse plays the conversations in a process of their own.
func (r *runner) converse(ctx context.Context, k *sdk) {
	scripted := &sdk{name: k.name, command: k.command}
	defer scripted.stop()
	for _, c := range r.conversations {
		name := "conversation/" + c.Name
		if !r.only.MatchString(name) || ctx.Err() != nil {
			continue
		}
		r.record(ctx, k.name, name, func() error {
			process, err := scripted.shared(ctx)
			if err != nil {
				return err
			}
			if process.Lacks("scripted") {
				return lack("scripted clients")
			}
			// A conversation has thousands of steps, and its speed depends only on the processor.
			limited, cancel := context.WithTimeout(ctx, 5*r.wait)
			defer cancel()
			if err = c.Play(limited, process); limited.Err() != nil {
				scripted.stop() // the adapter may hang
			}
			return err
		})
	}
}

// record runs one test, and adds it to the report. part is the name of the SDK, or "mixed".
func (r *runner) record(ctx context.Context, part, name string, test func() error) {
	began := time.Now()
	err := test()
	if errors.Is(err, errors.ErrUnsupported) && slices.Contains(phoneSDKs, part) {
		err = errors.New("an SDK for phones must not skip a test: " + err.Error())
	}
	if ctx.Err() == nil {
		r.report.add(part+"/"+name, time.Since(began), err)
	}
}

// A lack is the error of a test that needs a feature that the SDK does not have.
type lack string

func (l lack) Error() string { return "the SDK lacks " + string(l) }
func (l lack) Unwrap() error { return errors.ErrUnsupported }

func (r *runner) play(ctx context.Context, sc scenario, k *sdk, part role) error {
	process, err := k.shared(ctx)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(sc.needs, process.Lacks); i >= 0 {
		return lack(sc.needs[i])
	}
	at, release, err := r.sites.get(ctx, sc.site)
	if err != nil {
		return err
	}
	defer release()
	return r.newScene(ctx, at, k, part).run(sc.play)
}
