// Package forms writes text in the different forms in which people and tools save it. It serves tests of code that
// reads files. In these tests each form must give the same result, or an error that names the cause.
package forms

import (
	"encoding/binary"
	"maps"
	"strings"
	"unicode/utf16"
)

// A Form changes how a text is saved.
type Form func(text string) string

// Files returns the forms of a file, by their names.
func Files() map[string]Form {
	return map[string]Form{
		"plain":                  func(text string) string { return text },
		"byte-order mark":        func(text string) string { return "\ufeff" + text },
		"UTF-16":                 UTF16,
		"line ends of Windows":   windows,
		"line ends of old Macs":  func(text string) string { return strings.ReplaceAll(text, "\n", "\r") },
		"no last line end":       func(text string) string { return strings.TrimRight(text, "\n") },
		"blanks behind lines":    func(text string) string { return strings.ReplaceAll(text, "\n", " \t\n") },
		"empty lines at the end": func(text string) string { return text + "\n  \n\n" },
	}
}

// Values returns the forms of a file with one value, including the forms of [Files].
func Values() map[string]Form {
	all := map[string]Form{
		"quotes":                    func(text string) string { return `"` + strings.TrimSpace(text) + `"` + "\n" },
		"quotes of word processors": func(text string) string { return "“" + strings.TrimSpace(text) + "”" },
		"a mark and quotes":         func(text string) string { return "\ufeff'" + strings.TrimSpace(text) + "'\r\n" },
		"blanks before it":          func(text string) string { return "  " + text },
	}
	maps.Copy(all, Files())
	return all
}

func windows(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

// UTF16 returns text as PowerShell and Notepad save it.
func UTF16(text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + windows(text))) {
		data = binary.LittleEndian.AppendUint16(data, unit)
	}
	return string(data)
}
