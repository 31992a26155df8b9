// Package tokenfile authenticates operators and back ends by bearer tokens (RFC 6750) from a file. Each token has a
// name, for the log, and the scopes that it may be used for.
//
//	tokens, err := tokenfile.Open(tokenfile.Config{File: "admin-tokens", Scopes: []string{"metrics", "status"}})
//	mux.Handle("GET /status", tokens.Require("status", handler))
//
// # The file
//
// Each line has a name, scopes (comma-separated, or * for all) and a token. Empty lines and comments (#) are skipped. A
// token has 32 characters or more (openssl rand -hex 32). The file may contain the token's hash instead, written as
// sha256: and 64 hexadecimal digits, so that the file holds no secret:
//
//	prometheus  metrics         3f0c…
//	oncall      metrics,status  sha256:9f86…
//
// Scopes, hashes and sha256: may have any letter case. If a token is in quotes, or is followed by a comma or semicolon,
// it is accepted both with and without these characters.
//
// Names may repeat, so that an old and a new token of one holder are valid during a rotation. The file is read again
// when it has changed ([filereload]); if it has a mistake, the earlier tokens stay valid.
//
// # Security
//
// Only hashes of tokens are kept, and each request is compared with all of them, so that its duration reveals nothing
// about them. No error and no log line has a token or a part of one. There is no limit on attempts: a token should have
// 128 random bits or more.
//
// This package is not under internal/sys/files, because package api exposes [Tokens], so its import path must not change.
package tokenfile

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// The limits of a file.
const (
	MinToken  = 32       // the minimum length of a token
	MaxTokens = 64       // in a file
	maxFile   = 64 << 10 // bytes
)

// All is the scope that includes all others.
const All = "*"

// The reasons to reject a request.
var (
	ErrMissing = errors.New("a bearer token is needed")                  // 401, or UNAUTHENTICATED
	ErrUnknown = errors.New("the bearer token is not known")             // 401, or UNAUTHENTICATED
	ErrScope   = errors.New("the bearer token lacks the required scope") // 403, or PERMISSION_DENIED
	ErrClosed  = errors.New("no file of bearer tokens is configured")    // 403: no file is configured
)

// Config names the file of tokens and their scopes.
type Config struct {
	File   string
	Scopes []string     // valid scopes; any other in the file is an error
	Logger *slog.Logger // logs changes of the file; the default discards
}

// Tokens are the tokens of a file. Make them with [Open]; safe for concurrent use. A nil *Tokens rejects everything
// with [ErrClosed].
type Tokens struct {
	source *filereload.Source[[]entry]
}

// Grant is the name and the scopes of a token.
type Grant struct {
	Name   string
	Scopes []string
}

// Has reports whether the grant has a scope.
func (g Grant) Has(scope string) bool {
	return slices.Contains(g.Scopes, scope) || slices.Contains(g.Scopes, All)
}

type entry struct {
	hash  [sha256.Size]byte
	grant Grant
}

// Open reads the file. The error describes any mistake in the file.
func Open(c Config) (*Tokens, error) {
	source, err := filereload.New("bearer tokens", c.Logger, func() ([]entry, error) { return read(c) }, c.File)
	if err != nil {
		return nil, err
	}
	return &Tokens{source}, nil
}

// Reload reads the file at once. On an error the earlier tokens stay.
func (t *Tokens) Reload() error { return t.source.Reload() }

// Check returns the grant of a token, [ErrMissing] if it is empty, or [ErrUnknown].
func (t *Tokens) Check(token string) (Grant, error) {
	if t == nil {
		return Grant{}, ErrClosed
	}
	if token == "" {
		return Grant{}, ErrMissing
	}
	hash := sha256.Sum256([]byte(token))
	found := -1
	entries := t.source.Get()
	for i := range entries {
		if subtle.ConstantTimeCompare(hash[:], entries[i].hash[:]) == 1 {
			found = i
		}
	}
	if found < 0 {
		return Grant{}, ErrUnknown
	}
	return entries[found].grant, nil
}

// Authorize is [Tokens.Check] with a scope: the error is [ErrScope] if the token lacks it.
func (t *Tokens) Authorize(token, scope string) (Grant, error) {
	grant, err := t.Check(token)
	if err == nil && !grant.Has(scope) {
		err = fmt.Errorf("%w: want the scope %q", ErrScope, scope)
	}
	return grant, err
}

// read reads the file. Its errors do not show tokens.
func read(c Config) ([]entry, error) {
	text, err := textfile.Read(c.File)
	if err != nil {
		return nil, err
	}
	if len(text) > maxFile {
		return nil, fmt.Errorf("%s has more than %d bytes", c.File, maxFile)
	}
	var entries []entry
	tokens := 0
	for number, line := range textfile.Lines(text) {
		found, err := parse(line, c.Scopes)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: %w", c.File, number, err)
		}
		entries = append(entries, found...)
		tokens++
	}
	if tokens == 0 || tokens > MaxTokens {
		return nil, fmt.Errorf("%s has %d tokens: want 1 to %d", c.File, tokens, MaxTokens)
	}
	return entries, nil
}

const hashPrefix = "sha256:"

// parse returns the token of a line. It returns two entries if the token is in quotes, or followed by a comma or
// semicolon, as spreadsheets write it.
func parse(line string, known []string) ([]entry, error) {
	fields := strings.Fields(textfile.Unquote(line))
	for i := 3; i < len(fields); i++ { // a token may begin with #, so a comment can only start after it
		if strings.HasPrefix(fields[i], "#") {
			fields = fields[:i]
		}
	}
	if len(fields) > 3 { // blanks between scopes
		last := len(fields) - 1
		fields = []string{fields[0], strings.Join(fields[1:last], ""), fields[last]}
	}
	if len(fields) != 3 {
		return nil, errors.New("want a name, scopes and a token, with spaces between them")
	}
	grant := Grant{
		Name: textfile.Unquote(fields[0]), Scopes: strings.Split(strings.ToLower(textfile.Unquote(fields[1])), ","),
	}
	for i, scope := range grant.Scopes {
		if scope != All && !slices.Contains(known, scope) {
			// The error does not show the scope, because if the line lacks its scopes, this word is the token.
			return nil, fmt.Errorf("scope number %d of %s is not known: want %s or %s", i+1, grant.Name,
				strings.Join(known, ", "), All)
		}
	}
	token := textfile.Unquote(strings.TrimRight(fields[2], ",;"))
	if len(token) >= len(hashPrefix) && strings.EqualFold(token[:len(hashPrefix)], hashPrefix) {
		hash, err := hex.DecodeString(token[len(hashPrefix):])
		if err != nil || len(hash) != sha256.Size {
			return nil, errors.New("sha256: wants 64 hexadecimal digits (printf %s TOKEN | sha256sum)")
		}
		return []entry{{[sha256.Size]byte(hash), grant}}, nil
	}
	if len(token) < MinToken {
		return nil, fmt.Errorf("a token of %d characters can be guessed: want %d or more (openssl rand -hex 32)", len(token),
			MinToken)
	}
	entries := []entry{{sha256.Sum256([]byte(token)), grant}}
	if token != fields[2] { // a client that reads the same file may send the token with its quotes
		entries = append(entries, entry{sha256.Sum256([]byte(fields[2])), grant})
	}
	return entries, nil
}
