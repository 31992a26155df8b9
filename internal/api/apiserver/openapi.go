package apiserver

import (
	_ "embed"
	"io"
	"net/http"
)

// openAPI describes the API as JSON over HTTP. `go generate ./messages` writes the file with the plugin in apigen.
//
//go:embed openapi.json
var openAPI string

// serveOpenAPI needs no token, because generators fetch the file by its URL and it is the same for all deployments.
func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, openAPI) // a client that has gone needs no answer
}
