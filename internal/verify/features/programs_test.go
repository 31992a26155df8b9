package features_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

var sdks = flag.String("features.sdks", "go",
	"the SDKs whose start is timed, with commas between them; empty: all, which needs their toolchains")

// adapters has a script for each SDK; see sdk/conformance/README.md.
const adapters = "../../../sdk/conformance/adapters"

// programs returns the rows that start another program. A program is built when its row is first measured.
func programs(b *testing.B) []family {
	all := []family{why(b)}
	scripts, err := os.ReadDir(adapters)
	if err != nil {
		b.Fatal(err)
	}
	var names []string
	for _, script := range scripts {
		names = append(names, script.Name())
	}
	chosen := names
	if *sdks != "" {
		chosen = strings.Split(*sdks, ",")
	}
	for _, sdk := range chosen {
		if !slices.Contains(names, sdk) {
			b.Fatalf("-features.sdks: there is no SDK %q; the SDKs are %s", sdk, strings.Join(names, ", "))
		}
		all = append(all, startOf(sdk))
	}
	return all
}

// why times `ringctl why` from the start of its process until its exit.
func why(b *testing.B) family {
	var built *fleet.Binaries
	build := sync.OnceValue(func() (err error) {
		if built, err = fleet.Build(b.Context(), fleet.BuildOptions{Packages: []string{"./cmd/ringctl"}}); err == nil {
			b.Cleanup(built.Remove)
		}
		return err
	})
	prepare := func(w *world, size int) func() {
		user, address := w.userWithRecords(size), "http://"+w.cluster.Nodes()[0].APIAddress().String()
		return func() {
			w.time(func() {
				out, err := exec.CommandContext(w.ctx, built.Path("ringctl"), "--api", address, "why", user).CombinedOutput()
				if err != nil || !bytes.Contains(out, []byte("caller-")) {
					w.Fatalf("ringctl has named no caller: %v\n%s", err, out)
				}
			})
		}
	}
	return family{[]via{overBinary}, []feature{{"ringctl why", recordsOfUser, prepare}}, build}
}

// startOf times an SDK's adapter from the start of its process until a number of its clients have logged in.
func startOf(sdk string) family {
	script := filepath.Join(adapters, sdk)
	build := sync.OnceValue(func() error {
		if out, err := exec.Command(script, "build").CombinedOutput(); err != nil {
			return fmt.Errorf("building the adapter %s: %w\n%s", sdk, err, out)
		}
		return nil
	})
	prepare := func(w *world, size int) func() {
		url := "ws://" + w.cluster.Nodes()[0].ClientAddress().String() + client.Path
		return func() {
			var p *adapter.Process
			defer func() {
				if p != nil {
					p.Close()
				}
			}()
			w.time(func() {
				var err error
				p, err = adapter.Start(w.ctx, script, "run")
				w.must(err)
				w.loginAll(p, url, w.newNames("user", size))
			})
		}
	}
	encoding := overJSON
	if sdk == "go" {
		encoding = overBinary
	}
	return family{
		[]via{encoding},
		[]feature{{"the start of the SDK " + sdk, scale{"clients", 1, 100, true}, prepare}},
		build,
	}
}

// loginAll logs users in at the same time, each with a client of an adapter.
func (w *world) loginAll(p *adapter.Process, url string, users []string) {
	var log adapter.Log
	var logins []int
	for _, user := range users {
		p.Route(user, &log)
		_, err := p.Send(adapter.Command{Do: "create", Client: user, URLs: []string{url}, User: user, Device: "phone"})
		w.must(err)
		n, err := p.Send(adapter.Command{Do: "login", Client: user})
		w.must(err)
		logins = append(logins, n)
	}
	for _, n := range logins {
		result, _, err := log.Wait(w.ctx, 0, "a login", func(e adapter.Event) bool { return e.Event == "result" && e.N == n })
		w.must(err)
		if result.Error != nil {
			w.Fatal(result.Error)
		}
	}
}
