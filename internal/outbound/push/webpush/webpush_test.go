package webpush

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/outbound/push/hosts"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func decode(text string) []byte { return must(base64.RawURLEncoding.DecodeString(text)) }

// TestRFC8291 encrypts the example in appendix A of the RFC.
func TestRFC8291(t *testing.T) {
	sender := must(ecdh.P256().NewPrivateKey(decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")))
	p256dh := decode("BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4")
	salt, auth := decode("DGv6ra1nlYgDCS1FRnbzlw"), decode("BTBZMqHH6r4Tts7J_aSIgg")
	want := decode("DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8w" +
		"EqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN")
	got := must(encryptWith(sender, salt, []byte("When I grow up, I want to be a watermelon"), p256dh, auth))
	if !bytes.Equal(got, want) {
		t.Errorf("the body is\n%x, want\n%x", got, want)
	}

	first, second := must(encrypt(nil, p256dh, auth)), must(encrypt(nil, p256dh, auth))
	if bytes.Equal(first[:16], second[:16]) || bytes.Equal(first[21:86], second[21:86]) {
		t.Error("two messages have the same salt or the same key")
	}
}

func TestJWTIsReusedForTwoHours(t *testing.T) {
	v, start := must(New(push.WebPush{Key: pushmock.NewKey()}, nil)).vapid, time.Now()
	first := must(v.header("https://a.example", start))
	if must(v.header("https://b.example", start)) == first {
		t.Error("two origins have the same JWT")
	}
	if must(v.header("https://a.example", start.Add(119*time.Minute))) != first {
		t.Error("the JWT has changed within two hours")
	}
	if must(v.header("https://a.example", start.Add(2*time.Hour))) == first {
		t.Error("the JWT was not renewed")
	}
	for i := range maxOrigins {
		must(v.header(strconv.Itoa(i), start))
	}
	if len(v.byOrigin) != maxOrigins {
		t.Errorf("%d JWTs are kept, want %d", len(v.byOrigin), maxOrigins)
	}
}

// TestNameWithPrivateAddress treats the test's own server as an allowed name that has resolved to loopback.
func TestNameWithPrivateAddress(t *testing.T) {
	mock := pushmock.Start(t)
	app, r := mock.App(pushmock.Web), mock.NewRegistration(pushmock.Web)
	p := must(New(*app.WebPush, app.RootCAs))
	defer p.Close()
	v := p.send(t.Context(), hosts.Endpoint{Origin: app.WebPush.Hosts[0]}, r, provider.Message{Body: []byte("{}")})
	if v.Action != provider.Skip || v.Reason != "PrivateAddress" || len(mock.Requests("")) != 0 {
		t.Errorf("the verdict is %+v, after %d requests", v, len(mock.Requests("")))
	}
	if err := onlyPublic("tcp", "[2a00::1]:443", nil); err != nil { // this call connects to nothing
		t.Errorf("a public address is rejected: %v", err)
	}
}

func TestUsersServerRaisesNoAlert(t *testing.T) {
	v := verdict(provider.Response{Status: http.StatusForbidden}, hosts.Endpoint{Unlisted: true}, time.Now())
	if v.Action != provider.Skip {
		t.Errorf("the verdict is %+v", v)
	}
}

// TestOnlyTheBrowsersServicesUseTheProxy lets the test's own server stand in for each service.
func TestOnlyTheBrowsersServicesUseTheProxy(t *testing.T) {
	mock := pushmock.Start(t)
	app, r := mock.App(pushmock.Web), mock.NewRegistration(pushmock.Web)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusProxyAuthRequired)
	}))
	defer proxy.Close()
	p := must(New(*app.WebPush, app.RootCAs))
	defer p.Close()
	for _, c := range []struct {
		host  string
		proxy *url.URL
		want  string
	}{
		{"web.push.apple.com", must(url.Parse(proxy.URL)), "Proxy Authentication Required"},
		{"web.push.apple.com", nil, errNotPublic.Error()},
		{"push.example", must(url.Parse(proxy.URL)), errNotPublic.Error()},
	} {
		e := must(must(hosts.Parse([]string{"push.example"})).Check("https://" + c.host))
		e.Origin, p.proxy = app.WebPush.Hosts[0], http.ProxyURL(c.proxy)
		if v := p.send(t.Context(), e, r, provider.Message{Body: []byte("{}")}); !strings.Contains(v.Detail, c.want) {
			t.Errorf("%s with the proxy %v: the verdict is %+v", c.host, c.proxy, v)
		}
	}
}

func TestFailedSignatureIsNotKept(t *testing.T) {
	v := must(New(push.WebPush{Key: pushmock.NewKey()}, nil)).vapid
	v.key = must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader))
	if header, err := v.header("https://a.example", time.Now()); err == nil || len(v.byOrigin) > 0 {
		t.Errorf("a key on the wrong curve has made the header %q", header)
	}
}
