package crowd

import (
	"math"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
)

func TestMemoryIsCheckedAndShared(t *testing.T) {
	root := fstest.MapFS{
		"proc/meminfo":                 {Data: []byte("MemFree:  1 kB\nMemAvailable:   1000000 kB\n")},
		"proc/self/cgroup":             {Data: []byte("0::/a/b\n")},
		"sys/fs/cgroup/a/b/memory.max": {Data: []byte("max\n")},
	}
	r := testRun(t, "--calls 50000 --memory-per-call 20")
	err := r.planMemory(fstest.MapFS{})
	if err != nil || r.memoryLimit != 0 {
		t.Errorf("without /proc: limit %d, error %v", r.memoryLimit, err)
	}
	err = r.planMemory(root)
	if err != nil || r.memoryLimit != 450_560_000 {
		t.Errorf("with enough memory: limit %d, error %v", r.memoryLimit, err)
	}
	root["sys/fs/cgroup/a/memory.max"] = &fstest.MapFile{Data: []byte("500000000\n")}
	err = r.planMemory(root)
	if err == nil || !strings.Contains(err.Error(), "to 25000 or less") {
		t.Errorf("in a small control group: %v", err)
	}
	err = testRun(t, "--calls 10 --idle 1000000 --memory-per-call 20").planMemory(root)
	if err == nil || !strings.Contains(err.Error(), "lower --idle") {
		t.Errorf("with too many idle devices: %v", err)
	}
}

func TestTheBudgetFollowsTheLiveMemory(t *testing.T) {
	full, empty := new(member), new(member)
	limits := memoryLimits(10e9, map[*member]child.Load{full: {Live: 6e9}, empty: {}})
	if math.Round(float64(limits[full])/1e6) != 9000 || math.Round(float64(limits[empty])/1e6) != 1000 {
		t.Errorf("the limits are %d and %d, want 9 GB and 1 GB", limits[full], limits[empty])
	}
}
