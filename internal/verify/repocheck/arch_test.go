package repocheck

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// The import rules of this repository say which packages may import which, and why
// (docs/contributors/adr/0001-pure-core.md). The tests read the imports from the source files instead of running the go
// command, so that Go's test cache sees every file that a result depends on.

// A rule applies to the files of some packages, except their tests. A package is written as a path from the root of the
// repository, "./client"; the root is "."; "/..." adds the packages below. "std" is the standard library, "others" all
// other modules.
type rule struct {
	in     []string // the packages that the rule applies to
	except []string // packages or files that are exempt
	only   []string // if set: what they may import, directly
	never  []string // what they must not import, even through other packages of this module
	reason string
	bites  sample // an import that breaks the rule, to show that the rule detects it
}

type sample struct{ file, imports string }

const (
	protoactor = "github.com/asynkron/protoactor-go/..."
	memberlist = "github.com/hashicorp/memberlist/..."
)

// serverSide lists the packages that no client may import.
var serverSide = []string{
	".", "./internal/node/...", "./actors/...", "./cluster/...", "./internal/gateway/...", "./internal/core/session",
	"./internal/core/home", "./internal/core/facts",
	"./messages/peerpb", protoactor, memberlist,
}

// vocabulary lists the packages whose types all state machines share.
var vocabulary = []string{"./invitation", "./internal/core/protocol", "./internal/sys/mono"}

// forExamples lists what the examples and their tests may import.
var forExamples = slices.Concat(promised, []string{"std", "others", "./examples/..."})

// layers lists the folders of internal, from the bottom up.
var layers = []string{
	"sys", "core", "wire", "peer", "gateway", "outbound", "storage", "api", "node", "command", "load", "verify",
}

var rules = []rule{
	{
		in: pure,
		only: slices.Concat(pure, []string{
			"bytes", "cmp", "crypto/aes", "crypto/cipher", "crypto/hmac", "crypto/sha256", "encoding/...", "errors", "fmt",
			"hash", "hash/fnv", "iter", "maps", "math", "math/bits", "slices", "sort", "strconv", "strings", "time",
			"unicode", "unicode/utf8", "unique", "./internal/sys/ratelimit",
		}),
		reason: "the core is pure: the explorer and the simulator can drive the very code that runs in production only " +
			"while it has no clock, goroutine, lock, socket, actor or generated type",
		bites: sample{"internal/core/home/step.go", "github.com/ringfleet/ringfleet/messages/clientpb"},
	},
	{
		in:     []string{"./internal/core/lease", "./internal/core/pace", "./internal/core/saved"},
		only:   slices.Concat(pure, []string{"std", "!net/...", "!os/..."}),
		reason: "many actors share these packages, so they may have locks, but they do no input or output either",
		bites:  sample{"internal/core/lease/hold.go", "net/http"},
	},
	{
		in:     []string{"./internal/core/call/record"},
		only:   slices.Concat(vocabulary, []string{"std"}),
		reason: "a record must depend on nothing but the observations",
		bites:  sample{"internal/core/call/record/fold.go", "github.com/ringfleet/ringfleet/internal/core/call/ticket"},
	},
	{
		in:     []string{"./internal/core/call/standing"},
		only:   slices.Concat(vocabulary, []string{"std"}),
		reason: "the rights of a seat must depend on nothing but its origin and its proof",
		bites:  sample{"internal/core/call/standing/rights.go", "github.com/ringfleet/ringfleet/internal/core/call/ticket"},
	},
	{
		in:   []string{"./internal/core/device", "./internal/core/call/side"},
		only: slices.Concat(vocabulary, []string{"std", "./internal/sys/ratelimit"}),
		reason: "a device knows the node only by the messages of package protocol: whatever a device learnt another way, " +
			"a client in another language could not",
		bites: sample{"internal/core/device/local.go", "github.com/ringfleet/ringfleet/internal/core/session"},
	},
	{
		in:    []string{"./internal/core/home", "./internal/core/facts", "./internal/core/call"},
		never: []string{"./internal/core/device", "./internal/core/call/side"},
		reason: "the server's machines believe a device's words, not its insides; a client that is not ours " +
			"must get the same treatment",
		bites: sample{"internal/core/home/home.go", "github.com/ringfleet/ringfleet/internal/core/device"},
	},
	{
		in: []string{"./actors/homes"},
		never: []string{
			memberlist, "./internal/gateway/...", "./cluster", "./cluster/membership", "./cluster/link", "./client/...",
			"./messages/clientpb", "net", "net/http", ".",
		},
		reason: "of the cluster it runs the node's part of the directory, which is as pure as the homes, and sees the " +
			"members that it is " +
			"given",
		bites: sample{"actors/homes/host.go", "github.com/ringfleet/ringfleet/cluster/membership"},
	},
	{
		in: []string{"./actors/engine"},
		never: []string{
			memberlist, "./internal/gateway/...", "./cluster/...", "./client/...", "./messages/clientpb", "net", "net/http", ".",
		},
		reason: "the engine gives any machine its mailbox and its timer, and knows of none",
		bites:  sample{"actors/engine/system.go", "github.com/hashicorp/memberlist"},
	},
	{
		in: []string{"./cluster/..."},
		never: []string{
			"./internal/core/session", "./internal/core/home", "./internal/core/device", "./actors/...",
			"./internal/gateway/...", "./client/...", "./messages/clientpb", ".",
		},
		reason: "the cluster finds the owner of a shard and carries envelopes; of invitations it knows ids and shards, " +
			"or it could not be tested and reasoned about alone",
		bites: sample{"cluster/router.go", "github.com/ringfleet/ringfleet/internal/core/session"},
	},
	{
		in:     []string{"./..."},
		except: []string{"./cluster/membership"},
		only:   []string{"std", "others", "./...", "!" + memberlist},
		reason: "membership is where gossip becomes an immutable view; behind it nobody depends on which library gossips",
		bites:  sample{"cluster/router.go", "github.com/hashicorp/memberlist"},
	},
	{
		in: []string{"./internal/gateway/..."},
		never: []string{
			protoactor, memberlist, "./actors/...", "./cluster/...", "./client/...", "./messages/peerpb", "./internal/core/home",
			"./internal/core/facts", "./internal/core/session", "./internal/core/device", ".",
		},
		reason: "the gateway turns sockets into calls of its Backend port; it can be tested without an actor, and " +
			"in-process " +
			"sessions can do without it",
		bites: sample{"internal/gateway/conn.go", "github.com/asynkron/protoactor-go/actor"},
	},
	{
		in: []string{"./events/..."},
		only: []string{
			"std", "./events", "./invitation", "./internal/sys/...", "github.com/nats-io/nats.go/...",
		},
		reason: "a receiver in Go links this package to verify what it gets, and must not link the node",
		bites:  sample{"events/sink.go", "github.com/ringfleet/ringfleet/internal/outbound/delivery"},
	},
	{
		in:     []string{"./internal/outbound/..."},
		never:  []string{"./actors/...", "./internal/gateway/...", "./client/...", memberlist},
		reason: "the node gives these packages what happens, and the cluster, through ports",
		bites:  sample{"internal/outbound/delivery/stream.go", "github.com/ringfleet/ringfleet/actors/homes"},
	},
	{
		in: []string{"./push", "./internal/outbound/push/..."},
		only: []string{
			"std", "./push", "./internal/outbound/push/...", "./invitation", "./internal/sys/...",
			"github.com/golang-jwt/jwt/v5", "go.yaml.in/yaml/v3", "golang.org/x/oauth2/...",
		},
		reason: "a provider sends one push and returns a verdict; queues, actors and the database belong to the node",
		bites:  sample{"push/config.go", "github.com/ringfleet/ringfleet/actors/engine"},
	},
	{
		in: []string{"./client/..."},
		only: slices.Concat(vocabulary, []string{
			"std", "others", "./internal/core/device", "./internal/core/call/side", "./internal/sys/...",
			"./internal/wire", "./internal/wire/envelope", "./internal/wire/clienthook", "./push",
		}),
		reason: "the SDK stands for every client: what it needs must be in the public protocol",
		bites:  sample{"client/client.go", "github.com/ringfleet/ringfleet/internal/verify/sim"},
	},
	{
		in:     []string{"./client/...", "./internal/wire"},
		never:  serverSide,
		reason: "a program that only rings must not link the server",
		bites:  sample{"client/client.go", "github.com/ringfleet/ringfleet/internal/gateway"},
	},
	{
		in: []string{"./internal/wire", "./internal/wire/clientjson"},
		only: []string{
			"std", "google.golang.org/protobuf/...", "./invitation", "./internal/core/protocol",
			"./internal/wire/clientjson", "./messages/clientpb",
		},
		reason: "the codec is shared by both ends and may not drag one end into the other",
		bites:  sample{"internal/wire/codec.go", "github.com/ringfleet/ringfleet/internal/core/device"},
	},
	{
		in: []string{"./loadtest/internal/generator"},
		// This file is behind --self-host, which starts a node.
		except: []string{"loadtest/internal/generator/selfhost.go"},
		never:  serverSide,
		reason: "the load generator sees what a client sees, so it cannot cheat",
		bites:  sample{"loadtest/internal/generator/run.go", "github.com/ringfleet/ringfleet"},
	},
	{
		in: []string{"./internal/verify/sim/...", "./internal/load/judge"},
		never: []string{
			"./actors/...", "./internal/gateway/...", "./client/...", "net", "net/http", "os/exec", protoactor, memberlist, ".",
		},
		reason: "the explorer and the simulator decide everything that happens in their worlds, so that a run can be " +
			"repeated; no goroutine or socket may decide with them",
		bites: sample{"internal/verify/sim/world.go", "github.com/ringfleet/ringfleet/actors/homes"},
	},
	{
		in:     []string{"./internal/verify/stories/judge"},
		only:   []string{"std"},
		reason: "a judge that shared code with the product would share its faults",
		bites:  sample{"internal/verify/stories/judge/presence.go", "github.com/ringfleet/ringfleet/invitation"},
	},
	{
		in:     []string{"./messages/..."},
		except: []string{"./messages/apipb/apipbconnect"}, // clients and handlers: generated to be served
		only: []string{
			"std", "google.golang.org/protobuf/...", "github.com/planetscale/vtprotobuf/protohelpers", "./messages/clientpb",
		},
		reason: "messages are data; conversions live in internal/wire and with the link",
		bites:  sample{"messages/clientpb/more.go", "github.com/ringfleet/ringfleet/invitation"},
	},
	{
		in:     []string{"./internal/api/apiserver"},
		never:  []string{"./internal/gateway", "./cluster/membership", "./cluster/link", "./internal/node/...", "."},
		reason: "the API decides who may ask, and leaves to its Backend where the answer is; it can be tested without a node",
		bites:  sample{"internal/api/apiserver/server.go", "github.com/ringfleet/ringfleet"},
	},
	{
		in:     []string{"./internal/node/...", "./internal/storage/...", "./internal/api/agent"},
		except: []string{"./internal/node"},
		never:  []string{"./internal/api/apiserver", "./internal/node"},
		reason: "the parts of a node register their handlers with package rpc, and know neither who serves the API nor " +
			"who connects them",
		bites: sample{"internal/node/donotdisturb/users.go", "github.com/ringfleet/ringfleet/internal/api/apiserver"},
	},
	{
		in:     []string{"./internal/peer/..."},
		never:  []string{"./actors/...", "./client/..."},
		reason: "these packages carry messages between nodes, and know neither their senders nor their handlers",
		bites:  sample{"internal/peer/rpc/nodes.go", "github.com/ringfleet/ringfleet/actors/homes"},
	},
	{
		in: []string{"./..."},
		except: []string{
			"./store/sqlite", "./store/postgres", "./internal/command/nodecmd", "./cmd/node", "./cmd/ringfleet",
			"./internal/verify/...", "./internal/load/backend", "./loadtest/...", "./examples/platform", "./examples/embed",
		},
		never:  []string{"modernc.org/...", "github.com/jackc/..."},
		reason: "a program that embeds a node links a database driver only if it imports one itself",
		bites:  sample{"store/store.go", "modernc.org/sqlite"},
	},
	{
		in: []string{"./..."},
		except: []string{
			"./relay", "./internal/command/...", "./cmd/...", "./internal/verify/...",
		},
		never:  []string{"github.com/pion/..."},
		reason: "a program that embeds a node links the TURN library only if it imports package relay",
		bites:  sample{"node.go", "github.com/pion/turn/v5"},
	},
	{
		in: []string{"./..."},
		except: []string{
			"./internal/command/...", "./cmd/node", "./cmd/ringfleet", "./internal/verify/...",
		},
		never:  []string{"github.com/caddyserver/...", "go.uber.org/zap/..."},
		reason: "a program that embeds a node links an ACME client only if it imports one itself",
		bites:  sample{"tls.go", "github.com/caddyserver/certmagic"},
	},
	{
		in:     []string{"./examples/..."},
		only:   forExamples,
		reason: "an example shows an embedder what an embedder can import",
		bites:  sample{"examples/embed/main.go", "github.com/ringfleet/ringfleet/cluster"},
	},
	{
		in:     []string{".", "./cmd/..."},
		never:  []string{"testing", "pgregory.net/rapid", "./loadtest/...", "./internal/load/..."},
		reason: "what runs in production links no test code",
		bites:  sample{"node.go", "testing"},
	},
	{
		in: []string{"./..."},
		// The conformance suite and ringfleettest are public tools for tests.
		except: []string{"./internal/verify/...", "./sdk/conformance", "./ringfleettest"},
		never:  []string{"./internal/verify/..."},
		reason: "internal/verify has the test rigs; the node, the commands and the SDKs ship without them",
		bites:  sample{"cmd/node/main.go", "github.com/ringfleet/ringfleet/internal/verify/testnode"},
	},
}

func TestImportRules(t *testing.T) {
	files := repository(t)
	for _, r := range rules {
		for _, breach := range r.breaches(files) {
			t.Errorf("%s\n\tthe rule: %s", breach, r.reason)
		}
	}
}

// TestTestsOfExamplesImportOnlyPromisedPackages: an embedder can copy an example together with its tests.
func TestTestsOfExamplesImportOnlyPromisedPackages(t *testing.T) {
	for _, f := range repository(t) {
		if !f.test || !matches("./examples/...", f.pkg()) {
			continue
		}
		for _, imported := range f.imported() {
			if !allowed(forExamples, imported) {
				t.Errorf("%s imports %s, which is not promised", f.path, imported)
			}
		}
	}
}

// TestLayers: each folder of internal is a layer, and imports only the layers below it.
func TestLayers(t *testing.T) {
	layerOf := func(pkg string) (name string, isInternal bool) {
		rest, isInternal := strings.CutPrefix(pkg, "./internal/")
		name, _, _ = strings.Cut(rest, "/")
		return name, isInternal
	}
	for _, f := range repository(t) {
		own, isInternal := layerOf(f.pkg())
		if !isInternal || f.test {
			continue
		}
		if !slices.Contains(layers, own) {
			t.Errorf("%s is in none of the layers %v", f.path, layers)
			continue
		}
		for _, imported := range f.imported() {
			if other, isInternal := layerOf(imported); isInternal && slices.Index(layers, other) > slices.Index(layers, own) {
				t.Errorf("%s imports %s, but the layer %s is above %s", f.path, imported, other, own)
			}
		}
	}
}

// TestImportRulesBind checks that the packages in the rules exist, because a rule about a renamed package protects
// nothing.
func TestImportRulesBind(t *testing.T) {
	files := repository(t)
	exists := func(name string) bool {
		return slices.ContainsFunc(files, func(f source) bool { return f.path == name || matches(name, f.pkg()) })
	}
	for _, r := range rules {
		for _, name := range slices.Concat(r.in, r.except) {
			if !exists(name) {
				t.Errorf("there is no %s; the rule: %s", name, r.reason)
			}
		}
	}
}

// TestImportRulesBite checks that each rule detects an import that breaks it, both directly and through another
// package.
func TestImportRulesBite(t *testing.T) {
	for _, r := range rules {
		near := source{path: r.bites.file, imports: []string{r.bites.imports}}
		if len(r.breaches([]source{near})) == 0 {
			t.Errorf("%s may import %s unnoticed; the rule: %s", r.bites.file, r.bites.imports, r.reason)
		}
		if r.never == nil {
			continue // the packages between are on the list, or bound themselves
		}
		far := []source{
			{path: r.bites.file, imports: []string{module + "/internal/between"}},
			{path: "internal/between/between.go", imports: []string{r.bites.imports}},
		}
		if len(r.breaches(far)) == 0 {
			t.Errorf("%s may reach %s unnoticed; the rule: %s", r.bites.file, r.bites.imports, r.reason)
		}
	}
}

// binds reports whether the rule is about file.
func (r rule) binds(file source) bool {
	return !file.test && matchesAny(r.in, file.pkg()) &&
		!matchesAny(r.except, file.pkg()) && !slices.Contains(r.except, file.path)
}

// breaches lists the imports that break the rule, each with its import chain.
func (r rule) breaches(files []source) []string {
	imports := map[string][]string{} // by package, of the files that the rule does not except
	for _, f := range files {
		if !f.test && !slices.Contains(r.except, f.path) {
			imports[f.pkg()] = append(imports[f.pkg()], f.imported()...)
		}
	}
	var found []string
	for _, f := range files {
		if !r.binds(f) {
			continue
		}
		for _, imported := range f.imported() {
			if r.only != nil && !allowed(r.only, imported) {
				found = append(found, fmt.Sprintf("%s imports %s", f.path, imported))
			}
			if way := reach(imports, r.never, imported, map[string]bool{}); way != nil {
				found = append(found, fmt.Sprintf("%s imports %s", f.path, strings.Join(way, ", which imports ")))
			}
		}
	}
	return found
}

// reach returns an import chain that leads to a forbidden package, or nil if there is none. It visits no package twice.
func reach(imports map[string][]string, forbidden []string, from string, seen map[string]bool) []string {
	if matchesAny(forbidden, from) {
		return []string{from}
	}
	if seen[from] {
		return nil
	}
	seen[from] = true
	for _, next := range imports[from] {
		if way := reach(imports, forbidden, next, seen); way != nil {
			return append([]string{from}, way...)
		}
	}
	return nil
}

// allowed reports whether imported is on the list. An entry that starts with "!" is an exclusion.
func allowed(list []string, imported string) bool {
	ok := false
	for _, pattern := range list {
		if no, found := strings.CutPrefix(pattern, "!"); found {
			ok = ok && !matches(no, imported)
		} else {
			ok = ok || matches(pattern, imported)
		}
	}
	return ok
}

func matchesAny(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, path) })
}

func matches(pattern, path string) bool {
	ours := path == "." || strings.HasPrefix(path, "./")
	first, _, _ := strings.Cut(path, "/")
	switch pattern {
	case "std":
		return !ours && !strings.Contains(first, ".")
	case "others":
		return !ours && strings.Contains(first, ".")
	case "./...":
		return ours
	}
	if parent, below := strings.CutSuffix(pattern, "/..."); below {
		return path == parent || strings.HasPrefix(path, parent+"/")
	}
	return path == pattern
}

// pure lists the packages that have no clock, goroutine or lock.
var pure = slices.Concat(vocabulary, []string{
	"./internal/core/call/...", "./internal/core/device", "./internal/core/facts", "./internal/core/home",
	"./internal/core/pseudonym", "./internal/core/session", "./internal/core/strength", "./cluster/placement",
	"./cluster/directory",
})

// timeWords are the names in package time that do not read the clock.
var timeWords = []string{
	"Duration", "Time", "Nanosecond", "Microsecond", "Millisecond", "Second", "Minute", "Hour", "ParseDuration",
}

// limitWords are the names of package ratelimit that a pure package may use. Its other types have locks or atomics.
var limitWords = []string{"Bucket", "Limit"}

// TestPure finds what an import list cannot show: reading the clock, starting a goroutine, or using a channel or a
// lock.
func TestPure(t *testing.T) {
	for _, f := range repository(t) {
		if f.test || !matchesAny(pure, f.pkg()) {
			continue
		}
		for _, impurity := range impurities(f.ast) {
			t.Errorf("%s: %s in a pure package; what a machine wants done it returns, and time is an argument", f.path, impurity)
		}
	}
}

func TestPureBites(t *testing.T) {
	for _, body := range []string{
		"_ = time.Now()", "go f()", "var c chan int", "select {}", "println()", "c <- 1", "<-c", "t := time.NewTimer",
		"var k ratelimit.Keyed[string]", "var s ratelimit.Shared",
	} {
		f := parse(t, "invitation/x.go", "package p\nfunc f() {\n"+body+"\n}\n")
		if len(impurities(f.ast)) == 0 {
			t.Errorf("%q goes unnoticed", body)
		}
	}
}

func impurities(file *ast.File) []string {
	var found []string
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			found = append(found, "a goroutine")
		case *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
			found = append(found, "a channel")
		case *ast.UnaryExpr:
			if n.Op.String() == "<-" {
				found = append(found, "a channel")
			}
		case *ast.CallExpr:
			if id, ok := n.Fun.(*ast.Ident); ok && (id.Name == "print" || id.Name == "println") {
				found = append(found, id.Name)
			}
		case *ast.SelectorExpr:
			if id, ok := n.X.(*ast.Ident); ok && id.Name == "time" && !slices.Contains(timeWords, n.Sel.Name) {
				found = append(found, "time."+n.Sel.Name)
			}
			if id, ok := n.X.(*ast.Ident); ok && id.Name == "fmt" && strings.HasPrefix(n.Sel.Name, "Print") {
				found = append(found, "fmt."+n.Sel.Name)
			}
			if id, ok := n.X.(*ast.Ident); ok && id.Name == "ratelimit" && !slices.Contains(limitWords, n.Sel.Name) {
				found = append(found, "ratelimit."+n.Sel.Name)
			}
		}
		return true
	})
	return found
}
