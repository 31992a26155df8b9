package fcm

import (
	"net/http"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
)

func TestOnlyTheProjectsQuotaPausesTheApp(t *testing.T) {
	for fields, want := range map[string]provider.Scope{
		`"details": [{"errorCode": "QUOTA_EXCEEDED"}]`:                 provider.ScopeToken,
		`"details": [{"violations": [{"subject": "device"}]}]`:         provider.ScopeToken,
		`"details": [{"violations": [{"subject": "project:1"}]}]`:      provider.ScopeApp,
		`"details": [{"metadata": {"consumer": "projects/1"}}]`:        provider.ScopeApp,
		`"message": "Quota exceeded for consumer 'project_number:1'."`: provider.ScopeApp,
	} {
		r := provider.Response{Status: http.StatusTooManyRequests, Body: []byte(`{"error": {` + fields + `}}`)}
		if v := verdict(r, "token", time.Now()); v.Action != provider.Retry || v.Scope != want {
			t.Errorf("%s: the verdict is %+v", fields, v)
		}
	}
}
