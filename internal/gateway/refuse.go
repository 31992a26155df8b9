package gateway

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// A browser hides the HTTP status and text of a rejected upgrade from the page. So a page that uses JSON is upgraded
// and receives an Ending and a close frame. Its input is not decoded. Other programs, which send no Origin, receive the
// HTTP response.

const (
	refusalTime  = 2 * time.Second // how long such a connection exists at most
	maxRefusals  = 256             // how many may exist at once; further pages get the HTTP response
	maxRefusedIn = 256 << 10       // bytes that are read from such a client
)

// refusalEnds are the close codes for rejected upgrades. A rejection has no close code if pages never send such a
// request, or if the request has no known subprotocol.
var refusalEnds = map[*upgradeRefusal]invitation.End{
	&refusedOrigin:   invitation.EndOriginRefused,
	&refusedPath:     invitation.EndBadVersion,
	&refusedDraining: invitation.EndShutdown,
	&refusedFull:     invitation.EndOverloaded,
	&refusedPending:  invitation.EndOverloaded,
	&refusedAddress:  invitation.EndOverloaded,
}

// refuseByEnding rejects a request with an Ending, and reports whether it has answered the request.
func (g *Gateway) refuseByEnding(w http.ResponseWriter, r *http.Request, refused *upgradeRefusal) bool {
	end, ok := refusalEnds[refused]
	if !ok || !isPage(r) {
		return false
	}
	if refused == &refusedDraining && viaProxy(r) { // after an upgrade the proxy could not try another node
		return false
	}
	defer g.refusals.Add(-1)
	if g.refusals.Add(1) > maxRefusals {
		return false
	}
	up := ws.HTTPUpgrader{Timeout: refusalTime, Protocol: func(name string) bool { return name == wire.SubprotocolJSON }}
	nc, rw, _, err := up.Upgrade(r, w)
	if err != nil {
		if nc != nil {
			_ = nc.Close() // the upgrader has answered already
		}
		return true
	}
	defer nc.Close()
	ending := protocol.Ending{End: end, Refusal: &invitation.Refusal{Message: end.String() + ": " + refused.text}}
	if end.Reconnect() {
		ending.RetryAfter = g.config.RetryAfter
	}
	payload, err := wire.EncodeDown(nil, wire.JSON, wire.ServerFrame{Down: protocol.Down{Ending: &ending}})
	if err != nil {
		g.sampledLog.Log(slog.LevelError, "encode", "cannot encode an ending", slog.Any("error", err))
	}
	frames := append(appendHeader(nil, ws.OpText, len(payload)), payload...)
	frames = appendClose(frames, ws.StatusCode(end), end.String())
	_ = nc.SetDeadline(time.Now().Add(refusalTime)) // if it fails, so does the write
	if _, err := nc.Write(frames); err == nil {
		awaitClose(nc, rw.Reader)
	}
	return true
}

// awaitClose reads until the client's close frame. If a socket is closed with unread input, the client may not receive
// the last frames.
func awaitClose(nc net.Conn, buffered *bufio.Reader) {
	in := io.LimitReader(io.MultiReader(io.LimitReader(buffered, int64(buffered.Buffered())), nc), maxRefusedIn)
	for {
		h, err := ws.ReadHeader(in)
		if err != nil || h.OpCode == ws.OpClose {
			return
		}
		if _, err := io.CopyN(io.Discard, in, h.Length); err != nil {
			return
		}
	}
}

// isPage reports whether a request is the WebSocket upgrade of a web page that uses JSON.
func isPage(r *http.Request) bool {
	if r.Method != http.MethodGet || !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") ||
		r.Header.Get("Origin") == "" ||
		r.Header.Get("Sec-WebSocket-Key") == "" {
		return false
	}
	for name := range strings.SplitSeq(strings.Join(r.Header.Values("Sec-WebSocket-Protocol"), ","), ",") {
		if codec, known := wire.CodecOf(strings.TrimSpace(name)); known {
			return codec == wire.JSON // the upgrader chooses the first known one
		}
	}
	return r.Header.Get("Sec-WebSocket-Protocol") == "" // JSON is the default
}
