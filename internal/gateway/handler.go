package gateway

import (
	"bufio"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// Path is where clients connect.
const Path = "/v1/connect"

// Handler serves WebSocket upgrades at [Path], a health check for load balancers at /readyz, and 404 elsewhere. Any
// HTTP/1.1 server whose ResponseWriter can be hijacked can serve it. The limits of that server for headers apply;
// [NewServer] returns one that sets them.
func (g *Gateway) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(Path, g.connect)
	mux.HandleFunc("GET "+readyPath, g.serveReady)
	mux.HandleFunc("/", g.refusePath)
	return mux
}

// An upgradeRefusal is the HTTP response to a rejected upgrade. Its text says what to do instead.
type upgradeRefusal struct {
	name   string // in metrics
	status int
	text   string
}

var (
	refusedMethod   = upgradeRefusal{"method", http.StatusMethodNotAllowed, "connect with GET and a WebSocket upgrade"}
	refusedPlain    = upgradeRefusal{"not_websocket", http.StatusUpgradeRequired, plainText}
	refusedProtocol = upgradeRefusal{
		"subprotocol", http.StatusBadRequest,
		"none of the subprotocols is known here: offer " + wire.SubprotocolBinary + " or " + wire.SubprotocolJSON,
	}
	refusedOrigin = upgradeRefusal{
		"origin", http.StatusForbidden,
		"pages of this origin may not connect to this host; --origins (Config.Origins) lists those that may",
	}
	refusedPath     = upgradeRefusal{"path", http.StatusNotFound, "clients connect to " + Path}
	refusedDraining = upgradeRefusal{
		"draining", http.StatusServiceUnavailable, "this node is going down; connect to another",
	}
	refusedNotReady = upgradeRefusal{
		"not_ready", http.StatusServiceUnavailable, "this node is not ready; connect to another",
	}
	refusedFull = upgradeRefusal{
		"connections", http.StatusServiceUnavailable, "this node has reached its limit of connections; try again later",
	}
	refusedPending = upgradeRefusal{
		"pending", http.StatusServiceUnavailable, "too many connections are logging in; try again later",
	}
	refusedBusy = upgradeRefusal{
		"busy", http.StatusServiceUnavailable, "this node is busy with other logins; try again later",
	}
	refusedAddress = upgradeRefusal{
		"address", http.StatusTooManyRequests, "this address has reached its limit of connections",
	}
)

const plainText = `This is a ringfleet node; clients connect here with a WebSocket.

Offer the subprotocol ` + wire.SubprotocolBinary + ` (protobuf) or ` + wire.SubprotocolJSON + ` (JSON text) and log in
with the first frame. To try it by hand:

  wscat -c ws://HOST:PORT` + Path + ` -s ` + wire.SubprotocolJSON + `
  > {"login": {"minVersion": 1, "maxVersion": 1, "user": "alice", "device": "console", "token": "..."}}

A token may also come in the HTTP request, as "Authorization: Bearer ...".`

// connect upgrades a request and starts the connection.
func (g *Gateway) connect(w http.ResponseWriter, r *http.Request) {
	if isBeacon(r) {
		g.serveBeacon(w, r)
		return
	}
	from := g.config.ClientAddress(r)
	refused := g.refuseUpgrade(r)
	if refused == nil {
		refused = g.admission.enter(from)
	}
	if refused != nil {
		g.refuse(w, r, refused)
		return
	}
	opened := g.now() // before the upgrade response, after which the client may open its next connection
	codec := wire.JSON
	up := ws.HTTPUpgrader{
		Timeout: g.config.WriteTimeout,
		Protocol: func(name string) bool {
			c, ok := wire.CodecOf(name)
			if ok {
				codec = c
			}
			return ok
		},
	}
	nc, rw, _, err := up.Upgrade(r, w)
	if err != nil {
		if nc != nil {
			_ = nc.Close() // the upgrader has answered already
		}
		g.admission.leave(from, true)
		g.stats.countUpgradeRefusal("handshake")
		g.checkEmpty()
		return
	}
	g.startConn(nc, opened, buffered(rw), codec, credentialsOf(r, from))
}

// refusePath answers requests for other paths.
func (g *Gateway) refusePath(w http.ResponseWriter, r *http.Request) {
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		http.NotFound(w, r)
		return
	}
	g.refuse(w, r, &refusedPath)
}

// refuse answers a request that is not upgraded.
func (g *Gateway) refuse(w http.ResponseWriter, r *http.Request, refused *upgradeRefusal) {
	g.stats.countUpgradeRefusal(refused.name)
	if g.refuseByEnding(w, r, refused) {
		return
	}
	h := w.Header()
	h.Set("Connection", "close") // many clients read the response until the connection ends
	switch refused.status {
	case http.StatusUpgradeRequired:
		h.Set("Upgrade", "websocket")
		h.Add("Connection", "Upgrade")
		h.Set("Sec-WebSocket-Version", "13")
	case http.StatusMethodNotAllowed:
		h.Set("Allow", http.MethodGet)
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", strconv.Itoa(int(max(g.config.RetryAfter.Seconds(), 1))))
	}
	http.Error(w, refused.text, refused.status)
}

// refuseUpgrade makes the checks that ws.HTTPUpgrader does not make. It returns nil if the request may be upgraded.
func (g *Gateway) refuseUpgrade(r *http.Request) *upgradeRefusal {
	offered := r.Header.Values("Sec-WebSocket-Protocol")
	known := func(line string) bool {
		return slices.ContainsFunc(strings.Split(line, ","), func(name string) bool {
			_, ok := wire.CodecOf(strings.TrimSpace(name))
			return ok
		})
	}
	switch {
	case r.Method != http.MethodGet:
		return &refusedMethod
	case !strings.EqualFold(r.Header.Get("Upgrade"), "websocket"):
		return &refusedPlain
	case g.draining.Load():
		return &refusedDraining
	case viaProxy(r) && !g.ready(): // a direct client learns the reason from the answer to its login
		return &refusedNotReady
	case !g.AllowsOrigin(r):
		return &refusedOrigin
	case len(offered) > 0 && !slices.ContainsFunc(offered, known):
		return &refusedProtocol
	}
	return nil
}

// buffered returns the input that followed the request.
func buffered(rw *bufio.ReadWriter) []byte {
	n := rw.Reader.Buffered()
	if n == 0 {
		return nil
	}
	b, _ := rw.Reader.Peek(n) // cannot fail: n bytes are buffered
	return slices.Clone(b)
}
