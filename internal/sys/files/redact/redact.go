// Package redact keeps secrets out of the messages about settings. It does not rely on a value being well-formed,
// because messages mostly quote values that are not.
package redact

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Mark stands in place of a secret.
const Mark = "REDACTED"

var (
	scheme      = regexp.MustCompile(`^["' ]*[A-Za-z][A-Za-z0-9+.-]*://`)
	database    = regexp.MustCompile(`(?i)postgres|sqlite|file`)
	urlInText   = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://[^\s"]*`)
	credentials = regexp.MustCompile(`(?s):.*@`)
	password    = regexp.MustCompile(`(?is)(password\s*=).*`)
)

// URL is [Credentials], and also removes the path and the fragment, because many services put a token there. The URL of
// a database keeps its path, which is the database's name.
func URL(value string) string {
	prefix := scheme.FindString(value)
	if prefix == "" || database.MatchString(prefix) {
		return Credentials(value)
	}
	rest := value[len(prefix):]
	end := strings.IndexAny(rest, "/?#")
	switch {
	case end < 0 || rest[end:] == "/":
		return Credentials(value)
	case strings.Contains(rest[end:], "@"): // the part before it may be the start of a password
		return prefix + Mark
	}
	return Credentials(prefix+rest[:end]) + rest[end:end+1] + Mark
}

// Text applies [URL] to each URL in a text.
func Text(text string) string { return urlInText.ReplaceAllStringFunc(text, URL) }

// Credentials returns a value without the user, password and query that it would have as a URL, even if it lacks its
// scheme or its password has unescaped characters.
func Credentials(value string) string {
	prefix := scheme.FindString(value)
	if prefix == "" && !credentials.MatchString(value) {
		return password.ReplaceAllString(value, "${1}"+Mark)
	}
	rest := value[len(prefix):]
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		if strings.Contains(rest[:at], "?") { // either the password has a ?, or the query has an @
			return prefix + Mark
		}
		rest = Mark + rest[at:]
	}
	if before, _, found := strings.Cut(rest, "?"); found {
		rest = before + "?" + Mark
	}
	return prefix + password.ReplaceAllString(rest, "${1}"+Mark)
}

// ErrPastedKey is the error for a value for which [IsPastedKey] returns true.
var ErrPastedKey = errors.New("contains a key: want the name of a file that exists")

var (
	keyForm = regexp.MustCompile(`PRIVATE KEY|^\{|^whsec_|^eyJ|(^|\s)[0-9a-fA-F]{32,}$`)
	base64  = regexp.MustCompile(`^[A-Za-z0-9+/_-]{22,}=*$`)
)

// IsPastedKey reports whether the name of a file is probably the secret that belongs into the file. The error of
// opening the file would show it. A relative name is in folder.
func IsPastedKey(folder, name string) bool {
	exists := func(path string) bool {
		if !filepath.IsAbs(path) {
			path = filepath.Join(folder, path)
		}
		_, err := os.Lstat(path)
		return err == nil
	}
	mixedCase := name != strings.ToLower(name) && name != strings.ToUpper(name)
	if looksLikeKey := keyForm.MatchString(name) || base64.MatchString(name) && mixedCase; !looksLikeKey {
		return false
	}
	for path := name; path != filepath.Dir(path); path = filepath.Dir(path) { // base64 may have slashes, too
		if exists(path) {
			return false
		}
	}
	return true
}
