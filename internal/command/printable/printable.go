// Package printable escapes the characters in untrusted text that a terminal would obey or hide: control characters
// such as U+009B, and format characters such as U+202E, which reverses the text after it.
package printable

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Text returns text for one line or one cell of a table. It also escapes line ends and tabs.
func Text(text string) string {
	return lineEscapes.Replace(string(escape([]byte(text))))
}

var lineEscapes = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// Writer returns a writer that escapes everything but line ends and tabs. It uses the escapes of JSON, so JSON that is
// written to it keeps its value. Each Write must contain whole characters, and makes one Write to w.
func Writer(w io.Writer) io.Writer { return writer{w} }

type writer struct{ to io.Writer }

// Write implements io.Writer.
func (w writer) Write(p []byte) (int, error) {
	if _, err := w.to.Write(escape(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escape returns text with \uXXXX for each unsafe character, and with U+FFFD for invalid UTF-8.
func escape(text []byte) []byte {
	if utf8.Valid(text) && !bytes.ContainsFunc(text, isUnsafe) {
		return text
	}
	escaped := make([]byte, 0, 2*len(text))
	for _, r := range string(text) {
		if !isUnsafe(r) {
			escaped = utf8.AppendRune(escaped, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
	}
	return escaped
}

func isUnsafe(r rune) bool {
	switch {
	case r >= ' ' && r <= '~', r == '\n', r == '\t':
		return false
	case r == '\u200c', r == '\u200d': // Persian, Indic scripts and emoji need the two joiners
		return false
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}
