package e2e

import (
	"fmt"
	"testing"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestAcceptBeforeWelcome: an app writes its Login and the Accept of a waiting call in one piece.
func TestAcceptBeforeWelcome(t *testing.T) {
	for _, codec := range []wire.Codec{wire.Binary, wire.JSON} {
		bubble(t, ringfleet.Config{}, func(w *world) {
			for i := range 20 {
				bob := invitation.User(fmt.Sprint("bob", i))
				id := w.online(invitation.User(fmt.Sprint("alice", i)), "phone").send(bob)
				accept := protocol.Call{Request: protocol.Accept, RequestID: 1, ID: id}
				var both []byte
				for _, f := range []wire.ClientFrame{
					loginFrame(invitation.Login{User: bob, Device: "phone"}, w.token(bob)), {Up: protocol.Up{Call: &accept}},
				} {
					data, err := wire.EncodeUp(nil, codec, f)
					w.must(err)
					frame := ws.NewBinaryFrame(data)
					if codec.Text() {
						frame = ws.NewTextFrame(data)
					}
					both = append(both, compile(frame)...)
				}
				phone := w.connect(codec)
				phone.bytes(both)
				if f := phone.next(); f.Down.Welcome == nil {
					w.t.Fatalf("the first frame is %+v", f)
				}
				if a := phone.answer(1); a.Error != invitation.OK || a.Notice.Remote != invitation.RemoteAcceptSentToLocal {
					w.t.Errorf("%s: the Accept is answered with %v", bob, a.Error)
				}
			}
		})
	}
}
