package crowd

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
)

// hostsShare is the share of the available memory that the nodes with phones may use together. The rest is for the
// nodes that join, for the parent process and for the system.
const hostsShare = 0.88

// leastMemory is what those nodes may use together however few calls they have, in bytes.
const leastMemory = 1e9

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
	needed := float64(r.calls) * perCall
	if needed > available {
		return fmt.Errorf("%d calls need %.1f GB of memory, but %.1f GB are available: "+
			"set --calls (CROWD for make) to %d or less", r.calls, needed/1e9, available/1e9, int(available/perCall))
	}
	r.memoryLimit = int64(min(max(needed, leastMemory), available*hostsShare) / float64(r.nodes))
	r.say("%.1f GB of memory are available, and the default GOMEMLIMIT of each node is %.1f GB",
		available/1e9, float64(r.memoryLimit)/1e9)
	return nil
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
