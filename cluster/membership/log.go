package membership

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"regexp"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

// memberlistLog returns a writer for the log of memberlist, lines like "2026/11/22 20:21:22 [WARN] memberlist: what".
// Warnings and errors are logged once for each cause, all else at level Debug.
func memberlistLog(logger *slog.Logger, once *logsample.Logger) io.Writer {
	return &logWriter{logger, once}
}

type logWriter struct {
	logger *slog.Logger
	once   *logsample.Logger
}

// variable matches the parts in which two messages of one cause differ: decimal and hexadecimal numbers, and quoted
// text, which may be truncated.
var variable = regexp.MustCompile(`'[^']*'|"(\\.|[^"\\])*("|\\?$)|\b[0-9a-f]{6,}\b|\d+`)

// from matches the address of a peer, without its port, at the end of a line. Elsewhere the text may come from a peer.
var from = regexp.MustCompile(`from=\[?([0-9a-f:.]+?)\]?:\d+$`)

// causeOf returns the part of a message that is the same for all messages of its cause: the failed action and the peer.
func causeOf(message string) string {
	peer := ""
	if m := from.FindStringSubmatch(message); m != nil {
		message, peer = strings.ReplaceAll(message, m[0], ""), m[1]
	}
	message = variable.ReplaceAllString(message, "")
	parts := strings.SplitN(message, ": ", 3) // the failed action, the reason, and often the received data
	return "gossip " + strings.Join(parts[:min(len(parts), 2)], ": ") + " " + peer
}

var logLevels = []struct {
	prefix string
	level  slog.Level
}{
	{"[ERR] ", slog.LevelWarn}, // caused by a peer or the network, not by this node
	{"[WARN] ", slog.LevelWarn},
	{"[INFO] ", slog.LevelDebug},
	{"[DEBUG] ", slog.LevelDebug},
}

// Write implements io.Writer for one line.
func (w *logWriter) Write(line []byte) (int, error) {
	level, text := slog.LevelDebug, bytes.TrimSpace(line)
	if i := bytes.IndexByte(text, '['); i > 0 {
		text = text[i:]
	}
	for _, l := range logLevels {
		if rest, ok := bytes.CutPrefix(text, []byte(l.prefix)); ok {
			level, text = l.level, rest
			break
		}
	}
	text = bytes.TrimPrefix(text, []byte("memberlist: "))
	if bytes.HasSuffix(text, []byte(net.ErrClosed.Error())) {
		level = slog.LevelDebug // memberlist closes its socket before it stops sending
	}
	const most = 300 // parts of the message may come from a peer
	message := string(text[:min(len(text), most)])
	switch {
	case isOwnRefusal(text):
		// NotifyAlive and NotifyMerge have already logged the rejection.
	case level == slog.LevelDebug:
		w.logger.LogAttrs(context.Background(), slog.LevelDebug, "gossip", slog.String("detail", message))
	default:
		// causeOf needs the whole line, because it does not recognize truncated parts.
		w.once.Log(level, causeOf(string(text)), "gossip", slog.String("detail", message))
	}
	return len(line), nil
}

// isOwnRefusal reports whether a line repeats a rejection by this package.
func isOwnRefusal(text []byte) bool { return bytes.Contains(text, []byte(errRefused.Error())) }
