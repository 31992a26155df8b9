package child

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
func (*Process) HeapProfile(path string, _ *None) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(file), file.Close())
}

// ServeProfiles serves profiles on loopback until the process exits, and replies with their URL.
func (*Process) ServeProfiles(_ None, url *string) error {
	listener, err := net.Listen("tcp", Loopback)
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
func (p *Process) Profile(step string, _ *None) (err error) {
	p.profileMu.Lock()
	defer p.profileMu.Unlock()
	if p.profile != nil {
		pprof.StopCPUProfile()
		err = p.profile.Close()
		p.profile = nil
	}
	if err != nil || step == "" || p.config.Profiles == "" {
		return err
	}
	p.profile, err = os.Create(filepath.Join(p.config.Profiles, filepath.Base(step)+"."+p.config.Name+".pprof"))
	if err != nil {
		return err
	}
	return pprof.StartCPUProfile(p.profile)
}
