package trycmd

import (
	"io"
	"os"
	"strings"

	"rsc.io/qr"
)

// margin is the width of the light frame that scanners need, in modules.
const margin = 4

// qrCode draws a QR code with two modules in each character. The ink is the light part, so a code without colors suits
// a dark terminal.
func qrCode(text string, colors bool) (string, error) {
	code, err := qr.Encode(text, qr.L)
	if err != nil {
		return "", err
	}
	start, end := "", "\n"
	if colors {
		start, end = "\x1b[97;40m", "\x1b[0m\n" // white on black
	}
	var b strings.Builder
	for y := -margin; y < code.Size+margin; y += 2 {
		b.WriteString(start)
		for x := -margin; x < code.Size+margin; x++ {
			switch upper, lower := code.Black(x, y), code.Black(x, y+1); {
			case upper && lower:
				b.WriteString(" ")
			case upper:
				b.WriteString("▄")
			case lower:
				b.WriteString("▀")
			default:
				b.WriteString("█")
			}
		}
		b.WriteString(end)
	}
	return b.String(), nil
}

// hasColors reports whether w is a terminal that understands escape sequences.
func hasColors(w io.Writer) bool {
	file, ok := w.(*os.File)
	if term := os.Getenv("TERM"); !ok || term == "" || term == "dumb" || os.Getenv("NO_COLOR") != "" {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
