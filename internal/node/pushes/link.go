package pushes

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// UnregisterPath is the path of the signed links that remove a registration.
const UnregisterPath = "/v1/unregister/"

// unregisterURL returns the link that removes a registration. It needs no expiry, because it is signed for the user and
// the time of the registration, and so has no effect after the device has registered again.
func (p *Pushes) unregisterURL(r push.Registration) string {
	id, registered := r.ID(), r.Registered.UnixMilli()
	return fmt.Sprintf("%s%s%s?user=%s&registered=%d&signature=%s", p.config.Links.Base, UnregisterPath, id,
		url.QueryEscape(string(r.User)), registered, p.signature(id, r.User, registered))
}

func (p *Pushes) signature(id string, user invitation.User, registered int64) string {
	mac := hmac.New(sha256.New, p.config.Links.Key)
	mac.Write(fmt.Appendf(nil, "ringfleet.unregister.v1\n%q\n%q\n%d", id, user, registered))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// ServeUnregister serves the links at [UnregisterPath]. It answers 204, even if there was nothing to remove.
func (p *Pushes) ServeUnregister(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost { // link previews must not remove registrations
		w.Header().Set("Allow", http.MethodPost)
		http.Error(w, "this link removes a push registration: POST to it", http.StatusMethodNotAllowed)
		return
	}
	id, query := strings.TrimPrefix(r.URL.Path, UnregisterPath), r.URL.Query()
	user := invitation.User(query.Get("user"))
	registered, err := strconv.ParseInt(query.Get("registered"), 10, 64)
	if err != nil || !hmac.Equal([]byte(query.Get("signature")), []byte(p.signature(id, user, registered))) {
		http.Error(w, "invalid link", http.StatusForbidden)
		return
	}
	err = p.callStore(r.Context(), user, "unregister", func(ctx context.Context) error {
		_, err := p.store.DeleteRegistration(ctx, user, id, time.UnixMilli(registered))
		return err
	})
	if err != nil {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "the registration could not be removed: retry", http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
