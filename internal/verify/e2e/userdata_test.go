package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gobwas/ws"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestUserDataEndsNoSession: whatever a user types, its request gets an answer, and the connection and its other calls
// go on.
func TestUserDataEndsNoSession(t *testing.T) {
	const half = `"\ud83d"` // JSON.stringify("🎉".slice(0, 1))
	long, huge := strings.Repeat("é", 5_000), strings.Repeat("data:image/png;base64,", 50_000)
	send := func(rest string) string {
		return `{"send":{"requestId":"%d","key":"key","callee":"carol",` + rest + `}}`
	}
	about := func(request, response string) string {
		return `{"` + request + `":{"requestId":"%d","invitationId":"ID","response":` + response + `}}`
	}
	field := func(number protowire.Number, text string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), text)
	}
	bubble(t, ringfleet.Config{}, func(w *world) {
		for _, codec := range []wire.Codec{wire.JSON, wire.Binary} {
			alice, bob := w.connect(codec), w.connect(codec)
			alice.login(invitation.Login{User: "alice", Device: invitation.Device(codec.String())})
			bob.login(invitation.Login{User: "bob", Device: "tablet"})
			id := alice.send("bob")
			bob.rings()
			bob.seen(id)

			refused := func(d *device, what string, send func(id uint64)) {
				d.last++
				send(d.last)
				if a := d.answer(d.last); a.Error != invitation.InvalidArgument {
					t.Errorf("%s, %s: %+v, want INVALID_ARGUMENT", codec, what, a)
				}
			}
			texts := func(d *device, messages map[string]string) {
				for what, message := range messages {
					refused(d, what, func(id uint64) { d.payload(fmt.Appendf(nil, message, id)) })
				}
			}
			if codec == wire.JSON {
				texts(alice, map[string]string{
					"half an emoji as content":  send(`"content":` + half),
					"half an emoji as channel":  send(`"channelId":` + half),
					"bytes that are not UTF-8":  send("\"content\":\"\xe9t\xe9\""),
					"U+0000 in the channel":     send(`"channelId":"room\u0000"`),
					"U+0000 in the content":     send(`"content":"\u0000"`),
					"a text that is too long":   send(`"content":"` + long + `"`),
					"a number as content":       send(`"content":486`),
					"an object as content":      send(`"content":{"video":true,"note":` + half + `}`),
					"a number as callee":        `{"send":{"requestId":%d,"key":"key","callee":12345}}`,
					"a fraction of a timer":     send(`"timers":{"expireMs":1500.0000000000002}`),
					"a frame over the limit":    send(`"content":"` + huge + `"`),
					"the same, request id last": `{"send":{"content":"` + huge + `","requestId":"%d"}}`,
				})
				ids := strings.NewReplacer("ID", id.String())
				texts(bob, map[string]string{
					"half an emoji to refuse": ids.Replace(about("refuse", half)),
					"half an emoji to accept": ids.Replace(about("accept", half)),
					"a number to refuse":      ids.Replace(about("refuse", "486")),
					"U+0000 to refuse":        ids.Replace(about("refuse", `"\u0000"`)),
					"far too long a refusal":  ids.Replace(about("refuse", `"`+huge+`"`)),
				})
			} else {
				for what, change := range map[string][]byte{
					"content that is not UTF-8":   field(4, "\xe9t\xe9"),
					"channel that is not UTF-8":   field(5, "\xff"),
					"U+0000 in the channel":       field(5, "room\x00"),
					"a text that is too long":     field(4, long),
					"a frame over the limit":      field(4, huge),
					"a frame of 8 MB, in the key": field(2, strings.Repeat("k", 8<<20)),
				} {
					refused(alice, what, func(id uint64) {
						body := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), id)
						alice.payload(field(2, string(slices.Concat(body, field(2, "key"), field(3, "carol"), change))))
					})
				}
			}
			refused(alice, "a large message in parts", func(id uint64) {
				call := protocol.Call{Request: protocol.Send, RequestID: id, Key: "key", Callee: "carol", Content: huge}
				op, data := ws.OpBinary, encode(t, codec, wire.ClientFrame{Up: protocol.Up{Call: &call}})
				if codec.Text() {
					op = ws.OpText
				}
				for part := range slices.Chunk(data, 100_000) {
					alice.frame(ws.NewFrame(op, false, part))
					op = ws.OpContinuation
				}
				alice.frame(ws.NewFrame(op, true, nil))
			})

			if a := bob.request(protocol.Call{Request: protocol.Refuse, ID: id, Response: "🎉"}); a.Error != invitation.OK {
				t.Errorf("%s: the refusal was answered with %+v", codec, a)
			}
			local := localTold(alice)
			w.wantLocal(local, localEnd{State: invitation.LocalRefusedByRemote})
			alice.conn.Close()
			bob.conn.Close()
		}
	})
}
