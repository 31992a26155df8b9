// Package textfile reads files that people and tools have saved: settings, tokens, secrets, keys, certificates, plans,
// results. All text files are read with it, so that they all support the same encodings and forms.
//
// [Read] and [Decode] return UTF-8 text with \n as the line end. They skip a byte-order mark, and decode UTF-16 if it
// begins with such a mark. An older encoding, such as Windows-1252, cannot be recognized, so its bytes are left
// unchanged. [Valid] returns an error for such bytes. Callers apply it to values, not to comments.
//
// [Lines], [Value], [PEM] and [Secret] parse the kinds of files that ringfleet uses.
package textfile

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes is the size of the largest file that [Read] reads.
const MaxBytes = 64 << 20

// Read returns the text of a file. Its errors have the file's name, but nothing of its content.
func Read(name string) (string, error) {
	data, err := ReadBytes(name)
	if err != nil {
		return "", err
	}
	text, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// ReadBytes returns the bytes of a file, at most [MaxBytes]. It is for the callers of [Secret] and [PEM].
func ReadBytes(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, fmt.Errorf("%s has more than %d MiB", name, MaxBytes>>20)
	}
	return data, nil
}

// ErrNoText is the error for a file that is not text, such as an archive or a Word document.
var ErrNoText = errors.New("this is not a text file: save it as plain text in UTF-8")

// Decode returns the text of a file's bytes.
func Decode(data []byte) (string, error) {
	text, err := toUTF8(data)
	return lineEnds(text), err
}

// toUTF8 is [Decode] without changing the line ends.
func toUTF8(data []byte) (string, error) {
	text, _, err := transform.String(encoding.BOMOverride(transform.Nop), string(data))
	if err != nil || strings.ContainsFunc(text, isBinary) {
		return "", ErrNoText
	}
	return text, nil
}

// isBinary reports whether r is one of the first control characters, which no editor writes.
func isBinary(r rune) bool { return r < '\t' }

// lineEnds replaces the line ends of Windows and old Macs.
func lineEnds(text string) string {
	if !strings.Contains(text, "\r") {
		return text
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// An EncodingError is text that is not in UTF-8.
type EncodingError struct {
	Line int // from 1
	Byte byte
}

// Error implements error.
func (e *EncodingError) Error() string {
	return fmt.Sprintf("line %d: the byte %#x is not UTF-8, so the file has an older encoding, such as Windows-1252: "+
		"save it as UTF-8", e.Line, e.Byte)
}

// Valid returns an [EncodingError] if text is not in UTF-8.
func Valid(text string) error {
	if utf8.ValidString(text) {
		return nil
	}
	at := 0
	for {
		r, size := utf8.DecodeRuneInString(text[at:])
		if r == utf8.RuneError && size == 1 {
			return &EncodingError{Line: strings.Count(text[:at], "\n") + 1, Byte: text[at]}
		}
		at += size
	}
}

// Lines returns the lines with their numbers from 1, without empty lines and comments (#). Surrounding blanks are
// removed.
func Lines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		number := 0
		for line := range strings.Lines(text) {
			number++
			line = Trim(line)
			if line != "" && line[0] != '#' && !yield(number, line) {
				return
			}
		}
	}
}

// CutComment returns the text before the first # that follows a blank, without trailing blanks. It is for lines whose
// values have no #.
func CutComment(line string) string {
	blank := true
	for i, r := range line {
		if r == '#' && blank {
			return Trim(line[:i])
		}
		blank = isBlank(r)
	}
	return line
}

// Trim removes surrounding blanks, including invisible ones: no-break spaces, and the zero-width characters in text
// from web pages.
func Trim(text string) string { return strings.TrimFunc(text, isBlank) }

func isBlank(r rune) bool {
	return unicode.IsSpace(r) || r == '\u200b' || r == '\u2060' || r == '\ufeff'
}

// quotes are the pairs of quotes that people and word processors write.
var quotes = [][2]string{{`"`, `"`}, {`'`, `'`}, {"`", "`"}, {"“", "”"}, {"„", "“"}, {"‘", "’"}, {"«", "»"}}

// Unquote removes surrounding blanks, and then one pair of quotes. If the same quotes also occur inside the value, they
// all belong to the value and are kept.
func Unquote(value string) string {
	value = Trim(value)
	for _, q := range quotes {
		inner, opened := strings.CutPrefix(value, q[0])
		inner, closed := strings.CutSuffix(inner, q[1])
		if opened && closed && !strings.Contains(inner, q[0]) && !strings.Contains(inner, q[1]) {
			return inner
		}
	}
	return value
}

// ErrEmpty is the error of [Value] and [ReadToken] for a file with nothing but blanks.
var ErrEmpty = errors.New("the file is empty")

// Value returns the single value in a file, such as a key in base64, without surrounding blanks and quotes.
func Value(name string) (string, error) {
	return valueOf(name, func(text string) (string, error) { return text, nil })
}

// ReadToken returns the single [Token] in a file.
func ReadToken(name string) (string, error) { return valueOf(name, Token) }

func valueOf(name string, parse func(string) (string, error)) (string, error) {
	text, err := Read(name)
	if err != nil {
		return "", err
	}
	value, err := parse(Unquote(text))
	if err == nil && value == "" {
		err = ErrEmpty
	}
	if err == nil {
		err = Valid(value)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return value, nil
}

// The errors of [Token] and [CheckBearer].
var (
	ErrTokenJSON  = errors.New("this is JSON, not a token: want the token alone, such as the value of access_token")
	ErrTokenLines = errors.New("there is more than one line: want the token alone, in one line")
	ErrTokenWords = errors.New("there is more than one word: want the token alone, without name and scopes")
)

// Token returns the token in a text that was saved or pasted, "" for none. It removes surrounding blanks and quotes,
// and a leading "Bearer".
func Token(text string) (string, error) {
	token := Unquote(text)
	if first, rest, _ := strings.Cut(token, " "); strings.EqualFold(first, "Bearer") {
		token = Unquote(rest)
	}
	switch {
	case strings.HasPrefix(token, "{"):
		return "", ErrTokenJSON
	case strings.ContainsAny(token, "\r\n"):
		return "", ErrTokenLines
	}
	return token, nil
}

// CheckBearer returns an error for a [Token] that cannot be sent in a header because it contains spaces.
func CheckBearer(token string) error {
	if strings.ContainsFunc(token, unicode.IsSpace) {
		return ErrTokenWords
	}
	return nil
}
