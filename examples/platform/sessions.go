package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var errSignedOut = errors.New("log in first")

// session is the sign-in of one browser or app. Its id stays the same while its cookie changes.
type session struct {
	id, user string
	expires  time.Time // of its newest cookie
}

// sessions stands for your store of sessions. Each session is a directory, which all processes share. It has the file
// "user", and an empty file for each cookie, whose name begins with the cookie's expiry.
type sessions struct {
	dir      string
	lifetime time.Duration // of a cookie
}

// cookieForm matches a cookie, and has the session's id and the name of the cookie's file as its groups.
var cookieForm = regexp.MustCompile(`^([A-Z2-7]{26})\.(\d{1,15}-[A-Z2-7]{26})$`)

// begin starts a session, and returns its first cookie.
func (s sessions) begin(user string) (*http.Cookie, error) {
	id := rand.Text()
	if err := os.MkdirAll(filepath.Join(s.dir, id), 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(s.dir, id, "user"), []byte(user), 0o600); err != nil {
		return nil, err
	}
	return s.renew(id)
}

// renew extends a session with a new cookie. Earlier cookies last until their own expiry, because requests with them
// may be under way.
func (s sessions) renew(id string) (*http.Cookie, error) {
	files, err := os.ReadDir(filepath.Join(s.dir, id))
	if err != nil {
		return nil, signedOutIfMissing(err)
	}
	for _, file := range files {
		if file.Name() != "user" && !expiryOf(file.Name()).After(time.Now()) {
			_ = os.Remove(filepath.Join(s.dir, id, file.Name())) // the next renewal tries again
		}
	}
	name := fmt.Sprint(time.Now().Add(s.lifetime).UnixMilli(), "-", rand.Text())
	cookie := &http.Cookie{Name: "session", Value: id + "." + name, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	return cookie, signedOutIfMissing(os.WriteFile(filepath.Join(s.dir, id, name), nil, 0o600))
}

// end signs a session out.
func (s sessions) end(id string) error {
	err := os.Remove(filepath.Join(s.dir, id, "user"))
	if err == nil {
		_ = os.RemoveAll(filepath.Join(s.dir, id)) // without a user the other files have no effect
	}
	return signedOutIfMissing(err)
}

// byID returns a session that has not ended. The error is errSignedOut, or means that the store has failed.
func (s sessions) byID(id string) (session, error) {
	user, err := os.ReadFile(filepath.Join(s.dir, id, "user"))
	if err != nil {
		return session{}, signedOutIfMissing(err)
	}
	files, err := os.ReadDir(filepath.Join(s.dir, id))
	if err != nil {
		return session{}, signedOutIfMissing(err)
	}
	found := session{id: id, user: string(user)}
	for _, file := range files {
		if expires := expiryOf(file.Name()); expires.After(found.expires) {
			found.expires = expires
		}
	}
	if !found.expires.After(time.Now()) {
		return session{}, errSignedOut
	}
	return found, nil
}

// of returns the session of a request's cookie. The errors are as for byID.
func (s sessions) of(r *http.Request) (session, error) {
	cookie, err := r.Cookie("session")
	if err != nil {
		return session{}, errSignedOut
	}
	parts := cookieForm.FindStringSubmatch(cookie.Value)
	if parts == nil || !expiryOf(parts[2]).After(time.Now()) {
		return session{}, errSignedOut
	}
	if _, err := os.Stat(filepath.Join(s.dir, parts[1], parts[2])); err != nil {
		return session{}, signedOutIfMissing(err)
	}
	return s.byID(parts[1])
}

// expiryOf returns the expiry in the name of a cookie's file. For another name it returns the year 1970.
func expiryOf(name string) time.Time {
	digits, _, _ := strings.Cut(name, "-")
	ms, _ := strconv.ParseInt(digits, 10, 64)
	return time.UnixMilli(ms)
}

func signedOutIfMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return errSignedOut
	}
	return err
}

// withSession is the platform's middleware.
func (p *platform) withSession(serve func(http.ResponseWriter, *http.Request, session)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if s, err := p.sessions.of(r); !failed(w, err) {
			serve(w, r, s)
		}
	}
}

// failed answers a request if there is an error, and reports whether it has done so.
func failed(w http.ResponseWriter, err error) bool {
	switch {
	case errors.Is(err, errSignedOut):
		http.Error(w, err.Error(), http.StatusUnauthorized)
	case err != nil:
		http.Error(w, "try again later", http.StatusServiceUnavailable)
	}
	return err != nil
}

// serveLogin believes the user's name, because this example has no passwords.
func (p *platform) serveLogin(w http.ResponseWriter, r *http.Request) {
	user := r.URL.Query().Get("user")
	if user == "" || len(user) > 64 {
		http.Error(w, "want /login?user=NAME, with 1 to 64 bytes", http.StatusBadRequest)
		return
	}
	if cookie, err := p.sessions.begin(user); !failed(w, err) {
		http.SetCookie(w, cookie)
	}
}

func (p *platform) serveRenew(w http.ResponseWriter, _ *http.Request, s session) {
	if cookie, err := p.sessions.renew(s.id); !failed(w, err) {
		http.SetCookie(w, cookie)
	}
}

func (p *platform) serveLogout(w http.ResponseWriter, r *http.Request, s session) {
	if !failed(w, p.sessions.end(s.id)) {
		p.endCalls(r.Context(), s)
	}
}
