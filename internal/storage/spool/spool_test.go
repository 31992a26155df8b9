package spool_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/storage/spool"
	"github.com/ringfleet/ringfleet/invitation"
)

const sink = "a sink"

var origin = spool.Origin{Node: "node", Address: ":443", Deployment: "id", Cluster: "ringfleet", Store: "/a.db"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var lastOpened = map[string]*spool.Spool{} // by directory

// open kills the last spool in the directory, and opens another one. Close is like a kill, because it writes nothing.
func open(t *testing.T, config spool.Config) *spool.Spool {
	if last := lastOpened[config.Directory]; last != nil {
		last.Close()
	}
	lastOpened[config.Directory] = openBeside(t, config)
	return lastOpened[config.Directory]
}

func openBeside(t *testing.T, config spool.Config) *spool.Spool {
	config.Origin, config.Limit = cmp.Or(config.Origin, origin), cmp.Or(config.Limit, 10_000)
	config.Logger = slog.New(slog.DiscardHandler)
	s := spool.Open(config)
	t.Cleanup(s.Close)
	return s
}

func keyOf(number int) saved.Key { return saved.Key{At: int64(number), Hash: -int64(number)} }

func eventsOf(held bool, numbers ...int) (all []saved.Event) {
	for _, n := range numbers {
		e := &protocol.Event{
			Kind: invitation.EventEnded, ID: invitation.ID{1, byte(n)}, At: int64(n) * 1_000, Outcome: invitation.Accepted,
			Caller: invitation.User(fmt.Sprint("caller-", n)), Callee: "bob",
		}
		all = append(all, saved.Event{Key: keyOf(n), Event: e, Held: held})
	}
	return all
}

// backlog says for the number of each event whether it is held.
type backlog map[int64]bool

func (b backlog) apply(batch spool.Batch) error {
	for _, e := range batch.Added {
		if batch.Sink != sink || string(e.Event.Caller) != fmt.Sprint("caller-", e.Key.At) {
			return fmt.Errorf("the sink %q gets %+v", batch.Sink, e.Event)
		}
		b[e.Key.At] = e.Held
	}
	for _, key := range batch.Released {
		if _, ok := b[key.At]; ok {
			b[key.At] = false
		}
	}
	for _, key := range batch.Removed {
		delete(b, key.At)
	}
	return nil
}

func (b backlog) wantAfterReplay(t *testing.T, s *spool.Spool, want backlog) {
	t.Helper()
	_, err := s.Replay(b.apply)
	if must(t, err); !maps.Equal(b, want) {
		t.Errorf("the backlog is %v, want %v", b, want)
	}
}

func filesIn(t *testing.T, directory string) []string {
	files, err := filepath.Glob(filepath.Join(directory, "*"))
	must(t, err)
	return files
}

// TestRandomChanges makes changes before and during replays that may fail, and compares the backlog with a backlog that
// gets each change at once.
func TestRandomChanges(t *testing.T) {
	for seed := range uint64(30) {
		random, config := rand.New(rand.NewPCG(seed, 0)), spool.Config{Directory: t.TempDir()}
		s, got, want := open(t, config), backlog{}, backlog{}
		change := func() {
			n := random.IntN(6)
			batch := spool.Batch{Sink: sink}
			switch _, exists := want[int64(n)]; {
			case !exists:
				batch.Added = eventsOf(random.IntN(2) == 0, n)
			case random.IntN(2) == 0:
				batch.Released = []saved.Key{keyOf(n)}
			default:
				batch.Removed = []saved.Key{keyOf(n)}
			}
			s.Release(sink, batch.Released)
			must(t, errors.Join(s.Add(sink, batch.Added), s.Remove(sink, batch.Removed), want.apply(batch)))
		}
		for range 40 {
			switch random.IntN(6) {
			case 0:
				s = open(t, config)
				for _, b := range []backlog{got, want} {
					for n := range b {
						b[n] = false
					}
				}
			case 1, 2:
				_, _ = s.Replay(func(batch spool.Batch) error {
					change()
					if must(t, got.apply(batch)); random.IntN(3) == 0 {
						return errors.New("the answer was lost")
					}
					return nil
				})
			default:
				change()
			}
		}
		got.wantAfterReplay(t, s, want)
		if files := filesIn(t, config.Directory); len(files) > 0 {
			t.Errorf("seed %d leaves %v", seed, files)
		}
	}
}

func TestAKillDuringAReplayRepeatsNoFinishedBatch(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	s, numbers := open(t, config), make([]int, 700)
	for i := range numbers {
		numbers[i] = i
	}
	must(t, s.Add(sink, eventsOf(false, numbers...)))
	first, err := s.Replay(func(batch spool.Batch) error {
		if batch.Added[0].Key.At > 0 {
			return errors.New("killed")
		}
		return nil
	})
	if rest := open(t, config).Status().Waiting; err == nil || first != 500 || rest != 200 {
		t.Errorf("%d events were moved, and %d wait: %v", first, rest, err)
	}
}

func TestDamageCostsOnlyItsLine(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	must(t, open(t, config).Add(sink, eventsOf(true, 1, 2, 3, 4)))
	path := filesIn(t, config.Directory)[0]
	if info, err := os.Stat(path); err != nil || (runtime.GOOS != "windows" && info.Mode() != 0o600) {
		t.Errorf("the file is %v: %v", info, err)
	}
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(data[:len(data)-5], []byte(" 2 -2 "), []byte(" 7 -2 "), 1), 0o600))
	must(t, open(t, config).Add(sink, eventsOf(true, 5)))
	backlog{}.wantAfterReplay(t, open(t, config), backlog{1: false, 3: false, 5: false})
}

func TestADeletedFileDoesNotBlockTheSpool(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	s := open(t, config)
	must(t, s.Add(sink, eventsOf(false, 1)))
	must(t, os.Remove(filesIn(t, config.Directory)[0]))
	backlog{}.wantAfterReplay(t, s, backlog{})
	must(t, s.Add(sink, eventsOf(false, 2)))
	backlog{}.wantAfterReplay(t, s, backlog{2: false})
}

func TestTheSampleOfVersion1(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	must(t, os.CopyFS(config.Directory, os.DirFS("testdata")))
	backlog{2: true}.wantAfterReplay(t, open(t, config), backlog{1: false, 4: false})
}

func TestAFullSpoolRejectsFurtherEvents(t *testing.T) {
	s := open(t, spool.Config{Directory: t.TempDir(), Limit: 2})
	if err := s.Add(sink, eventsOf(true, 1, 2, 3)); !errors.Is(err, spool.ErrFull) || s.Status().Failure == nil {
		t.Errorf("got %v and %+v", err, s.Status())
	}
	must(t, s.Remove(sink, []saved.Key{keyOf(1)}))
	must(t, s.Add(sink, eventsOf(true, 2, 3)))
	backlog{}.wantAfterReplay(t, s, backlog{2: true, 3: true})
}

func TestAMissingDirectoryIsTriedAgain(t *testing.T) {
	config := spool.Config{Directory: filepath.Join(t.TempDir(), "later")}
	s := open(t, config)
	if s.Status().Failure == nil || s.Add(sink, eventsOf(true, 1)) == nil || s.Has(sink, keyOf(1)) {
		t.Errorf("the status is %+v", s.Status())
	}
	must(t, os.Mkdir(config.Directory, 0o700))
	must(t, s.Add(sink, eventsOf(true, 1)))
	must(t, s.Status().Failure)
}

func TestAnErasureOutlastsAKill(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	s := open(t, config)
	must(t, errors.Join(s.Add(sink, eventsOf(true, 1, 2)), s.Erase("caller-1")))
	backlog{}.wantAfterReplay(t, open(t, config), backlog{2: false})
}

func TestWhoTakesAFile(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*spool.Origin)
		takes  bool
	}{
		"the id is mended":        {func(o *spool.Origin) { o.Deployment = "other" }, true},
		"the cluster is mended":   {func(o *spool.Origin) { o.Cluster = "other" }, true},
		"the store is mended":     {func(o *spool.Origin) { o.Store = "other" }, true},
		"only the port changes":   {func(o *spool.Origin) { o.Address = ":1" }, true},
		"another name":            {func(o *spool.Origin) { o.Node = "other" }, false},
		"another port and id":     {func(o *spool.Origin) { o.Address, o.Deployment = ":1", "other" }, false},
		"another port and store":  {func(o *spool.Origin) { o.Address, o.Store = ":1", "other" }, false},
		"another store and owner": {func(o *spool.Origin) { o.Store, o.Deployment = "other", "other" }, false},
	} {
		config := spool.Config{Directory: t.TempDir(), Origin: origin}
		must(t, open(t, config).Add(sink, eventsOf(true, 1)))
		c.change(&config.Origin)
		status := open(t, config).Status()
		if (status.Waiting == 1) != c.takes || (len(status.Stranded) == 0) != c.takes {
			t.Fatalf("%s: the status is %+v", name, status)
		}
		if !c.takes {
			backlog{}.wantAfterReplay(t, open(t, config), backlog{})
			config.Confirmed = saved.Confirmations(status.Stranded[0].Confirmation)
		}
		backlog{}.wantAfterReplay(t, open(t, config), backlog{1: false})
	}
}

func TestAFileOfANewerVersionStays(t *testing.T) {
	const name = "ringfleet-000001-A.spool"
	config := spool.Config{Directory: t.TempDir(), Confirmed: "spool=" + name}
	must(t, os.WriteFile(filepath.Join(config.Directory, name), []byte("ringfleet-spool 2 {}\n"), 0o600))
	s := open(t, config)
	backlog{}.wantAfterReplay(t, s, backlog{})
	if status := s.Status(); len(status.Stranded) != 1 {
		t.Errorf("the status is %+v", status)
	}
}

func TestTheFileOfARunningProcessIsNotTaken(t *testing.T) {
	config := spool.Config{Directory: t.TempDir()}
	running := open(t, config)
	must(t, running.Add(sink, eventsOf(true, 1)))
	backlog{}.wantAfterReplay(t, openBeside(t, config), backlog{})
	must(t, running.Add(sink, eventsOf(true, 2)))
	backlog{}.wantAfterReplay(t, open(t, config), backlog{1: false, 2: false})
}

func TestAMistypedSQLiteFileGetsNoRecords(t *testing.T) {
	config := spool.Config{Directory: t.TempDir(), Origin: origin}
	config.Origin.Store = filepath.Join(t.TempDir(), "calls.db")
	must(t, os.WriteFile(config.Origin.Store, nil, 0o600))
	must(t, open(t, config).Add(sink, eventsOf(true, 1)))
	mistyped := config
	mistyped.Origin.Store += "x"
	backlog{}.wantAfterReplay(t, open(t, mistyped), backlog{})
	backlog{}.wantAfterReplay(t, open(t, config), backlog{1: false})
}

func TestAnErasureReachesAFileThatWasNotTaken(t *testing.T) {
	config := spool.Config{Directory: t.TempDir(), Origin: origin}
	must(t, open(t, config).Add(sink, eventsOf(true, 1, 2)))
	staging := config
	staging.Origin.Deployment, staging.Origin.Store = "staging", "/b.db"
	must(t, open(t, staging).Erase("caller-2"))
	other := config
	other.Origin.Node = "other"
	must(t, open(t, other).Erase("caller-1"))
	backlog{}.wantAfterReplay(t, open(t, config), backlog{2: false})
}

func TestTheFailureEndsWhenTheDirectoryExists(t *testing.T) {
	config := spool.Config{Directory: filepath.Join(t.TempDir(), "later")}
	s := open(t, config)
	must(t, os.Mkdir(config.Directory, 0o700))
	backlog{}.wantAfterReplay(t, s, backlog{})
	must(t, s.Status().Failure)
}
