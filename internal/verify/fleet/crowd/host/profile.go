package host

import (
	"errors"
	"net"
	"net/http"
	httppprof "net/http/pprof"
	"os"
	"path/filepath"
	"runtime/pprof"
)

// HeapProfile writes the heap profile of the last garbage collection to a file. It does not force a collection, because
// that would add to the measured CPU time and waits.
func (*Host) HeapProfile(path string, _ *None) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(file), file.Close())
}

// ServeProfiles serves profiles on loopback until the process exits, and replies with their URL.
func (*Host) ServeProfiles(_ None, url *string) error {
	listener, err := net.Listen("tcp", loopback)
	if err != nil {
		return err
	}
	const path = "/debug/pprof/"
	mux := http.NewServeMux()
	mux.HandleFunc(path, httppprof.Index)
	mux.HandleFunc(path+"profile", httppprof.Profile)
	mux.HandleFunc(path+"trace", httppprof.Trace)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: Patience}
	go func() { _ = server.Serve(listener) }()
	*url = "http://" + listener.Addr().String() + path
	return nil
}

// Profile completes the current CPU profile. It begins the profile of the given step, unless step is "".
func (h *Host) Profile(step string, _ *None) (err error) {
	h.profileMu.Lock()
	defer h.profileMu.Unlock()
	if h.profile != nil {
		pprof.StopCPUProfile()
		err = h.profile.Close()
		h.profile = nil
	}
	if err != nil || step == "" || h.config.Profiles == "" {
		return err
	}
	h.profile, err = os.Create(filepath.Join(h.config.Profiles, filepath.Base(step)+"."+h.config.Name+".pprof"))
	if err != nil {
		return err
	}
	return pprof.StartCPUProfile(h.profile)
}
