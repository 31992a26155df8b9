package node

import (
	"log" //nolint:depguard // http.Server needs a *log.Logger
	"log/slog"
	"strings"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

// newHTTPLog returns the ErrorLog of an HTTP server. It is sampled, because anybody can make handshakes fail.
func newHTTPLog(logger *slog.Logger) *log.Logger {
	return log.New(httpLog{logsample.Sampled(logger)}, "", 0)
}

type httpLog struct{ logger *slog.Logger }

// Write implements io.Writer. It receives one line at a time.
func (l httpLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line))
	switch cause, ok := strings.CutPrefix(text, "http: TLS handshake error from "); {
	case ok && strings.HasSuffix(cause, gateway.ErrBusy.Error()):
		l.logger.Warn("connection refused: the node is busy with other logins")
	case ok:
		l.logger.Warn("TLS handshake error", "error", cause)
	default:
		l.logger.Warn("HTTP server error", "error", text)
	}
	return len(line), nil
}
