package crowd

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

// hostsShare is the share of the available memory that the phones and their nodes may use together. The rest is for
// the nodes that join, for the parent process and for the system.
const hostsShare = 0.88

// idleShare is the memory of an idle device, as a share of the memory of a call with its two devices.
const idleShare = 0.25

// leastMemory is what embedding nodes may use together however few calls they have, in bytes.
const leastMemory = 1e9

// memory is a number of bytes for all nodes, and for all processes that have only phones.
type memory struct{ nodes, devices float64 }

// planMemory checks that the machine has the memory of --memory-per-call, and sets the memory limit of the nodes.
// Without a limit, garbage would grow to a multiple of the live heap. The argument is the root of the file system.
func (r *run) planMemory(root fs.FS) error {
	if r.memoryPerCall == 0 {
		return nil
	}
	available, known := availableMemory(root)
	if !known {
		r.say("this system does not report its available memory, so --memory-per-call has no effect: set GOMEMLIMIT")
		return nil
	}
	perCall := r.memoryPerCall * 1e3
	idle := float64(r.idle) * perCall * idleShare
	needed := float64(r.calls)*perCall + idle
	if idle+perCall > available && r.idle > 0 {
		return fmt.Errorf("%d calls and %d idle devices need %.1f GB of memory, but %.1f GB are available: "+
			"lower --idle (IDLE for make), which alone needs %.1f GB", r.calls, r.idle, needed/1e9, available/1e9, idle/1e9)
	}
	if needed > available {
		return fmt.Errorf("%d calls need %.1f GB of memory, but %.1f GB are available: "+
			"set --calls (CROWD for make) to %d or less",
			r.calls, needed/1e9, available/1e9, int(max(available-idle, 0)/perCall))
	}
	if !r.embedded {
		r.memoryBudget = available * hostsShare
		r.memoryLimit = int64(r.memoryBudget) / int64(2*r.nodes)
		r.say("%.1f GB of memory are available, and the processes share %.1f GB", available/1e9, r.memoryBudget/1e9)
		return nil
	}
	r.memoryLimit = int64(min(max(needed, leastMemory), available*hostsShare) / float64(r.nodes))
	r.say("%.1f GB of memory are available, and the default GOMEMLIMIT of each node is %.1f GB",
		available/1e9, float64(r.memoryLimit)/1e9)
	return nil
}

// shareMemory divides the memory budget anew, unless the user has set GOMEMLIMIT. Fixed limits would not do, because
// one of three nodes has three quarters of all calls at some time in a rollout.
func (r *run) shareMemory(ctx context.Context, loads map[*member]child.Load) {
	if r.memoryBudget == 0 || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	for m, limit := range memoryLimits(r.memoryBudget, loads) {
		r.ask(ctx, m, "Process.LimitMemory", limit, nil)
	}
}

// memoryLimits gives each process its live memory and a part of the rest of the budget. Half of the rest is divided
// equally, so that a new node has room to grow.
func memoryLimits(budget float64, loads map[*member]child.Load) map[*member]int64 {
	const leastRest = 0.25 // of the live memory; with less, the processes would do little but collect garbage
	live := 1.0
	for _, load := range loads {
		live += load.Live
	}
	rest := max(budget-live, leastRest*live)
	limits := map[*member]int64{}
	for m, load := range loads {
		limits[m] = int64(load.Live + rest/2*(1/float64(len(loads))+load.Live/live))
	}
	return limits
}

// availableMemory returns the bytes that Linux can give to new processes, or the limit of a control group (version 2)
// if that is lower.
func availableMemory(root fs.FS) (bytes float64, known bool) {
	kibibytes, err := strconv.ParseFloat(findInFile(root, "proc/meminfo", `MemAvailable: +(\d+) kB`), 64)
	if err != nil {
		return 0, false
	}
	bytes = kibibytes * 1024
	own := path.Join("/", findInFile(root, "proc/self/cgroup", `(?m)^0::(.*)$`))
	for group := own; ; group = path.Dir(group) {
		limit, err := strconv.ParseFloat(findInFile(root, path.Join("sys/fs/cgroup", group, "memory.max"), `(\d+)`), 64)
		if err == nil {
			bytes = min(bytes, limit)
		}
		if group == "/" {
			return bytes, true
		}
	}
}

// findInFile returns the first submatch of a pattern, or "" if the file or the match is missing.
func findInFile(root fs.FS, name, pattern string) string {
	text, _ := fs.ReadFile(root, name)
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		return ""
	}
	return string(match[1])
}
