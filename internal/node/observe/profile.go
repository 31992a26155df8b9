package observe

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"
)

// The duration of a CPU profile or trace.
const (
	profileTime    = 30 * time.Second
	maxProfileTime = time.Minute
	profileWrite   = time.Minute // the time allowed for sending a profile
)

// profiles serves the same routes as net/http/pprof. Importing that package would also register its handlers on the
// http.DefaultServeMux of programs that embed a node, without authentication.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "" && r.URL.Path != "/" {
			snapshot(w, r)
			return
		}
		var list strings.Builder
		list.WriteString("go tool pprof understands these, with seconds=N or debug=1 where it makes " +
			"sense:\n\nprofile\ntrace\n")
		for _, p := range pprof.Profiles() {
			fmt.Fprintf(&list, "%s\t%d\n", p.Name(), p.Count())
		}
		writeText(w, http.StatusOK, list.String())
	})
	mux.HandleFunc("GET /profile", record(pprof.StartCPUProfile, pprof.StopCPUProfile))
	mux.HandleFunc("GET /trace", record(trace.Start, trace.Stop))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "" || r.URL.Path[0] != '/' {
			r = r.Clone(r.Context())
			r.URL.Path = "/" + r.URL.Path
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		mux.ServeHTTP(w, r)
	})
}

// record serves a profile that is recorded for some time. The runtime rejects a second concurrent recording.
func record(start func(io.Writer) error, stop func()) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		length := profileTime
		if text := r.FormValue("seconds"); text != "" {
			n, err := strconv.ParseFloat(text, 64)
			length = time.Duration(n * float64(time.Second))
			if err != nil || length <= 0 || length > maxProfileTime {
				writeText(w, http.StatusBadRequest,
					fmt.Sprintf("seconds=%s: want more than 0, at most %v", text, maxProfileTime.Seconds()))
				return
			}
		}
		extend(w, length)
		w.Header().Set("Content-Type", "application/octet-stream")
		if err := start(w); err != nil {
			writeText(w, http.StatusConflict, err.Error())
			return
		}
		defer stop()
		ctx, cancel := context.WithTimeout(r.Context(), length)
		defer cancel()
		<-ctx.Done()
	}
}

// snapshot serves one of the runtime's profiles as it is now.
func snapshot(w http.ResponseWriter, r *http.Request) {
	p := pprof.Lookup(r.URL.Path[1:])
	if p == nil {
		writeText(w, http.StatusNotFound, "there is no such profile")
		return
	}
	debug, _ := strconv.Atoi(r.FormValue("debug"))
	kind := "application/octet-stream"
	if debug > 0 {
		kind = "text/plain; charset=utf-8"
	}
	w.Header().Set("Content-Type", kind)
	extend(w, 0)
	_ = p.WriteTo(w, debug) // to a client that may have gone
}

// extend extends the server's write timeout for a response.
func extend(w http.ResponseWriter, by time.Duration) {
	// It fails only for writers without a connection.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(by + profileWrite))
}
