// Package pages has the web pages of a node: one for operators on the operator address, and in development mode one
// with phones that call each other. They are plain HTML, CSS and JavaScript, embedded in the binary, and load nothing
// from other servers. phones/ringfleet.js is generated from sdk/js/.
//
// A page contains no data. Its script fetches the data from the node and inserts it as text. The headers forbid frames,
// and scripts, styles and connections of other origins.
package pages

import (
	"bytes"
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

//go:embed operator phones
var files embed.FS

// securityPolicy is the Content-Security-Policy of the pages.
const securityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

const index = "index.html"

var types = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".svg": "image/svg+xml",
}

// Operator serves the operators' page at / and its files below /page/.
func Operator() http.Handler { return serve("operator") }

// Phones serves the page with phones at / and its files below /page/.
func Phones() http.Handler { return serve("phones") }

// serve serves the files of a folder: its index at /, all others below /page/.
func serve(folder string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, part := strings.CutPrefix(r.URL.Path, "/page/")
		if r.URL.Path == "/" {
			name = index
		}
		content, err := fs.ReadFile(files, folder+"/"+name)
		if err != nil || part == (name == index) {
			http.NotFound(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Type", types[path.Ext(name)])
		h.Set("Content-Security-Policy", securityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache") // another version of the node has other files
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(content))
	})
}
