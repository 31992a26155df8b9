package livekit

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestErrorsLackThePathOfTheServer(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	s := newServer(Settings{URL: down.URL + "/sesame", Key: "key", Secret: "secret"}, time.Now)
	if err := s.create(t.Context(), "room"); err == nil || strings.Contains(err.Error(), "sesame") {
		t.Errorf("the error is %v", err)
	}
}
