package apns

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/sys/files/keys"
)

func TestJWTRenewal(t *testing.T) {
	key, err := keys.P256(pushmock.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	s, now := &signer{key: key}, time.Now()
	after := func(d time.Duration) string {
		now = now.Add(d)
		token, err := s.token(now)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	first := after(0)
	if after(39*time.Minute) != first {
		t.Error("the JWT has changed within 40 minutes")
	}
	second := after(time.Minute)
	if second == first {
		t.Error("the JWT was not renewed after 40 minutes")
	}
	if !s.discard(first, now) || after(0) != second {
		t.Error("a late rejection of the old JWT must lead to a retry with the current one")
	}
	if !s.discard(second, now) || after(0) == second {
		t.Error("a rejected JWT was not renewed")
	}
	if third := after(time.Second); s.discard(third, now) || after(0) != third {
		t.Error("a rejected JWT was renewed twice within a minute")
	}
}
