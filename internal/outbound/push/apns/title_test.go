package apns

import (
	"bytes"
	"testing"

	"github.com/ringfleet/ringfleet/push"
)

func TestTitleOfATransfer(t *testing.T) {
	p := push.Payload{Kind: push.Ring, Caller: "desk", Transferred: "patient", TransferredName: "Pat"}
	for _, encoded := range [][]byte{reactNativeBody(p), alertFormat.Encode(p)} {
		if !bytes.Contains(encoded, []byte(`"Pat (desk)"`)) {
			t.Errorf("%s does not name the user who waits", encoded)
		}
	}
}
