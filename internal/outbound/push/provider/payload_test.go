package provider_test

import (
	"context"
	"testing"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/push"
)

func TestAProfileNeverMakesAPushFail(t *testing.T) {
	p := push.Payload{Kind: push.Test, CallerName: "N", CallerPicture: "PP", Content: "CCC"}
	for limit, want := range map[int]string{6: "NPPCCC", 5: "NCCC", 3: "NPP", 2: "N", 0: ""} {
		format := provider.Format{Limit: limit, Encode: func(p push.Payload) []byte {
			return []byte(p.CallerName + p.CallerPicture + p.Content)
		}}
		v := format.Send(t.Context(), p, func(_ context.Context, m provider.Message) provider.Verdict {
			if string(m.Body) != want || m.Payload.ContentOmitted != (m.Payload.Content == "") {
				t.Errorf("limit %d: sent %+v, want %q", limit, m.Payload, want)
			}
			return provider.Verdict{Action: provider.Delivered}
		})
		if v.Action != provider.Delivered {
			t.Errorf("limit %d: %+v", limit, v)
		}
	}
}
