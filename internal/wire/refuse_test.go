package wire_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// TestBadFrames lists frames that violate the protocol. The connection is closed with BAD_FRAME.
func TestBadFrames(t *testing.T) {
	id := sampleID.String()
	word := `{"word":{"invitationId":"` + id + `",`
	binary := map[string]string{
		"random bytes":             "\xde\xad\xbe\xef\x00\x01",
		"truncated":                "\x12\x40abc",
		"empty":                    "",
		"unknown frame":            "\xa2\x06\x00",
		"group never ended":        "\x13",
		"word id not UTF-8":        "\x3a\x03\x0a\x01\xff",
		"send not UTF-8, no id":    "\x12\x03\x22\x01\xff",
		"send not UTF-8, cut":      "\x12\x06\x08\x01\x22\x05\xff",
		"send not UTF-8, trailing": "\x12\x05\x08\x01\x22\x01\xff\xff",
		"send with broken timers":  "\x12\x05\x08\x01\x32\x01\xff",
	}
	text := map[string]string{
		"not JSON":                "hello",
		"empty":                   "",
		"array":                   "[]",
		"no frame":                "{}",
		"unknown frame":           `{"dance":{}}`,
		"two frames":              `{"logout":{},"ping":{}}`,
		"trailing":                `{"logout":{}}{}`,
		"truncated":               `{"send":{"requestId":"1"`,
		"request id absent":       `{"send":{"callee":"bob"}}`,
		"request id zero":         `{"cancel":{"requestId":0,"invitationId":"` + id + `"}}`,
		"request id negative":     `{"cancel":{"requestId":-1}}`,
		"word about nothing":      `{"word":{"seen":{}}}`,
		"word about a bad id":     `{"word":{"invitationId":"x","seen":{}}}`,
		"word of no kind":         word + `"dance":{}}}`,
		"confirmed nobody":        word + `"confirmed":{}}}`,
		"confirmed a bad device":  word + `"confirmed":{"calleeDevice":"a/b"}}}`,
		"local done, live":        word + `"localDone":{"state":"LOCAL_INVITATION_STATE_SENT_TO_REMOTE"}}}`,
		"local done, no state":    word + `"localDone":{}}}`,
		"local done, no such":     word + `"localDone":{"state":7}}}`,
		"local done, 256 + 3":     word + `"localDone":{"state":259}}}`,
		"local done, negative":    word + `"localDone":{"state":-253}}}`,
		"remote done, live":       word + `"remoteDone":{"state":2}}}`,
		"remote done, no such":    word + `"remoteDone":{"state":7}}}`,
		"remote done, 256 + 3":    word + `"remoteDone":{"state":259}}}`,
		"remote done, negative":   word + `"remoteDone":{"state":-252}}}`,
		"seen, too long left":     word + `"seen":{"remainingMs":600001}}}`,
		"sent, too long left":     word + `"sent":{"remainingMs":600001}}}`,
		"sent and seen":           word + `"sent":{},"seen":{}}}`,
		"login with a bad word":   `{"login":{"words":[{"seen":{}}]}}`,
		"login with many words":   `{"login":{"words":[{}` + strings.Repeat(",{}", invitation.MaxLoginWords) + `]}}`,
		"long nonsense":           `{"send":` + strings.Repeat("é", 5_000),
		"long number":             `{"send":{"requestId":"` + strings.Repeat("é", 5_000) + `"}}`,
		"deep nonsense":           strings.Repeat("[", 10_000),
		"deep nonsense in a send": `{"send":{"more":` + strings.Repeat("[", 10_000),
	}
	for codec, frames := range map[wire.Codec]map[string]string{wire.Binary: binary, wire.JSON: text} {
		for name, data := range frames {
			t.Run(codec.String()+"/"+name, func(t *testing.T) {
				frame, err := wire.DecodeUp(codec, []byte(data))
				if !errors.Is(err, wire.ErrBadFrame) {
					t.Fatalf("got %+v, %v", frame, err)
				}
				checkReason(t, err)
			})
		}
	}
}

// checkReason checks that an error may be shown to the peer.
func checkReason(t *testing.T, err error) {
	t.Helper()
	if text := err.Error(); len(text) > 200 || !utf8.ValidString(text) || strings.ContainsAny(text, "\u00a0") {
		t.Errorf("the reason is %d bytes: %q", len(text), text)
	}
}

// TestGoodFramesOfBadValues lists requests that the session answers with an error. Their values are decoded unchanged.
func TestGoodFramesOfBadValues(t *testing.T) {
	long := strings.Repeat("é", invitation.MaxContent)
	for name, data := range map[string]string{
		"content too long":   `{"send":{"requestId":9,"callee":"bob","key":"k","content":"` + long + `"}}`,
		"channel too long":   `{"send":{"requestId":9,"callee":"bob","key":"k","channelId":"` + long + `"}}`,
		"bad callee":         `{"send":{"requestId":9,"callee":"a\tb","key":"k"}}`,
		"no callee":          `{"send":{"requestId":9,"key":"k"}}`,
		"timer too short":    `{"send":{"requestId":9,"callee":"bob","key":"k","timers":{"expireMs":1}}}`,
		"timer too long":     `{"send":{"requestId":9,"callee":"bob","key":"k","timers":{"graceMs":4294967295}}}`,
		"inviting oneself":   `{"send":{"requestId":9,"callee":"alice","key":"k"}}`,
		"unknown field":      `{"send":{"requestId":9,"callee":"a\tb","key":"k","since":"version 2"}}`,
		"proto field names":  `{"send":{"request_id":9,"callee":"bob","key":"k","channel_id":"` + long + `"}}`,
		"request id as text": `{"send":{"requestId":"9","callee":"","key":"k"}}`,
	} {
		t.Run(name, func(t *testing.T) {
			frame, err := wire.DecodeUp(wire.JSON, []byte(data))
			if err != nil {
				t.Fatal(err)
			}
			call := frame.Up.Call
			terms := protocol.Terms{
				Caller: "alice", Callee: call.Callee, Content: call.Content, ChannelID: call.ChannelID, Timers: call.Timers,
			}
			if call.RequestID != 9 || terms.Check() != invitation.InvalidArgument {
				t.Errorf("got %+v: %v", call, terms.Check())
			}
		})
	}
}

// TestResumedInNoState checks that an invalid state is not mistaken for a valid state. It is decoded as a state that
// the gateway rejects.
func TestResumedInNoState(t *testing.T) {
	for _, state := range []string{"7", "257", "-255"} {
		data := `{"send":{"requestId":9,"callee":"bob","key":"k","resumed":{"state":` + state + `,"remainingMs":5}}}`
		frame, err := wire.DecodeUp(wire.JSON, []byte(data))
		if err != nil || *frame.Up.Call.Resumed != (protocol.Resumed{
			Local: invitation.LocalFailure, Remaining: 5 * time.Millisecond,
		}) {
			t.Errorf("%s: got %+v, %v", state, frame.Up.Call, err)
		}
	}
}

// TestAcceptingToAnOlderNode checks that an older node reads the report "accepting" as "seen", because it ignores the
// unknown field and understands the rest.
func TestAcceptingToAnOlderNode(t *testing.T) {
	data, err := wire.EncodeUp(nil, wire.Binary, wordSample(acceptingWord))
	if err != nil {
		t.Fatal(err)
	}
	var frame clientpb.ClientFrame
	if err := proto.Unmarshal(data, &frame); err != nil || frame.GetWord().GetSeen() == nil {
		t.Fatalf("got %v, %v", &frame, err)
	}
}

// TestMalformedIDInACall checks that a malformed id becomes the zero ID, which names no invitation.
func TestMalformedIDInACall(t *testing.T) {
	for _, request := range []string{"cancel", "accept", "refuse", "query"} {
		for _, id := range []string{"", "x", strings.Repeat("z", 26), strings.ToUpper(sampleID.String())} {
			data := `{"` + request + `":{"requestId":"3","invitationId":"` + id + `"}}`
			frame, err := wire.DecodeUp(wire.JSON, []byte(data))
			if err != nil || frame.Up.Call == nil || !frame.Up.Call.ID.IsZero() || frame.Up.Call.RequestID != 3 {
				t.Errorf("%s: got %+v, %v", data, frame.Up.Call, err)
			}
		}
	}
}

// TestTextsThatAreNone uses frames that protobuf rejects because of text that a user typed. The rest of each frame is
// decoded, so that the request can be answered. The text is replaced by a text that fails every validation.
func TestTextsThatAreNone(t *testing.T) {
	const broken, none = "ab\xffcd", "\x00\x00\x00\x00\x00"
	field := func(b []byte, number protowire.Number, text string) []byte {
		return protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), text)
	}
	start := func() []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 77)
	}
	frame := func(number protowire.Number, body []byte) string { return string(field(nil, number, string(body))) }
	id := sampleID.String()
	send := func(change func(*protocol.Call)) wire.ClientFrame {
		call := protocol.Call{Request: protocol.Send, RequestID: 77, Key: "k", Callee: "bob"}
		change(&call)
		return callSample(call)
	}
	content := func(text string) wire.ClientFrame { return send(func(c *protocol.Call) { c.Content = text }) }
	about := func(r protocol.Request, id invitation.ID, response string) wire.ClientFrame {
		return callSample(protocol.Call{Request: r, RequestID: 77, ID: id, Response: response})
	}
	const start77 = `{"send":{"requestId":"77","key":"k","callee":"bob",`
	word := `{"word":{"invitationId":"` + id + `","seen":{"remainingMs":5,"accepting":{"response":`
	seen := wordSample(invitation.Word{ID: sampleID, Side: invitation.Callee, Kind: invitation.WordSeen})
	login := wire.ClientFrame{
		Login: &wire.Login{Login: invitation.Login{User: "\x00", Device: "phone", Words: []invitation.Word{*seen.Up.Word}}},
	}
	for name, tt := range map[string]struct {
		codec wire.Codec
		data  string
		want  wire.ClientFrame
	}{
		"content": {wire.Binary, frame(2, field(field(field(start(), 2, "k"), 3, "bob"), 4, broken)), content(none)},
		"channel": {
			wire.Binary, frame(2, field(field(field(start(), 2, "k"), 3, "bob"), 5, broken)),
			send(func(c *protocol.Call) { c.ChannelID = none }),
		},
		"key": {
			wire.Binary, frame(2, field(field(start(), 2, broken), 3, "bob")), send(func(c *protocol.Call) { c.Key = none }),
		},
		"callee": {
			wire.Binary, frame(2, field(field(start(), 2, "k"), 3, broken)), send(func(c *protocol.Call) { c.Callee = none }),
		},
		"late id": {
			wire.Binary, frame(2, append(field(field(field(nil, 2, "k"), 3, "bob"), 4, broken), start()...)), content(none),
		},
		"accept": {
			wire.Binary, frame(4, field(field(start(), 2, id), 3, broken)), about(protocol.Accept, sampleID, none),
		},
		"refuse": {
			wire.Binary, frame(5, field(field(start(), 2, id), 3, broken)), about(protocol.Refuse, sampleID, none),
		},
		"cancel id": {wire.Binary, frame(3, field(start(), 2, broken)), about(protocol.Cancel, invitation.ID{}, "")},
		"query id":  {wire.Binary, frame(6, field(start(), 2, broken)), about(protocol.Query, invitation.ID{}, "")},

		"half a surrogate pair": {wire.JSON, start77 + `"content":"\ud83d"}}`, content("\x00")},
		"the other half":        {wire.JSON, start77 + `"content":"a\uDE00b"}}`, content("\x00")},
		"not UTF-8":             {wire.JSON, start77 + "\"content\":\"\xff\"}}", content("\x00")},
		"a number":              {wire.JSON, start77 + `"content":42}}`, content("\x00")},
		"a boolean":             {wire.JSON, start77 + `"content":true}}`, content("\x00")},
		"an object":             {wire.JSON, start77 + `"content":{"text":[1,{"a":"b"}]}}}`, content("\x00")},
		"a list":                {wire.JSON, start77 + `"content":["hello"]}}`, content("\x00")},
		"nothing": {
			wire.JSON, start77 + `"content":null,"channelId":5}}`, send(func(c *protocol.Call) { c.ChannelID = "\x00" }),
		},
		"callee as a number": {
			wire.JSON, `{"send":{"request_id":77,"key":"k","callee":12345}}`,
			send(func(c *protocol.Call) { c.Callee = "\x00" }),
		},
		"channel_id": {
			wire.JSON, start77 + `"channel_id":7}}`, send(func(c *protocol.Call) { c.ChannelID = "\x00" }),
		},
		"an unknown field": {wire.JSON, start77 + `"avatar":"\ud83d","content":"hi"}}`, content("hi")},
		"a fraction of a timer": {
			wire.JSON, start77 + `"timers":{"expireMs":1500.5}}}`,
			send(func(c *protocol.Call) { c.Timers.Expire = time.Millisecond }),
		},
		"a timer as a number": {
			wire.JSON, start77 + `"timers":30}}`, send(func(c *protocol.Call) { c.Timers.Expire = time.Millisecond }),
		},
		"a negative timer": {
			wire.JSON, start77 + `"timers":{"graceMs":-1}}}`,
			send(func(c *protocol.Call) { c.Timers.Expire = time.Millisecond }),
		},
		"response as a number": {
			wire.JSON, `{"refuse":{"requestId":77,"invitationId":"` + id + `","response":486}}`,
			about(protocol.Refuse, sampleID, "\x00"),
		},
		"id as a number": {
			wire.JSON, `{"cancel":{"requestId":77,"invitationId":5}}`, about(protocol.Cancel, invitation.ID{}, ""),
		},

		// A device repeats the text of a request that was, or will be, rejected.
		"word of an accept": {wire.JSON, word + `"\ud83d"}}}}`, seen},
		"word, a number":    {wire.JSON, word + `1}}}}`, seen},
		"word, too long":    {wire.JSON, word + `"` + strings.Repeat("r", invitation.MaxResponse+1) + `"}}}}`, seen},
		"login with such words": {
			wire.JSON,
			`{"login":{"user":1,"device":"phone","words":[{"invitationId":"` + id +
				`","seen":{"accepting":{"response":"\ud83d"}}}]}}`, login,
		},
	} {
		t.Run(name, func(t *testing.T) {
			data := []byte(tt.data)
			got, err := wire.DecodeUp(tt.codec, data)
			if err != nil || !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %+v %+v, %v; want %+v", got, got.Up.Call, err, tt.want.Up.Call)
			}
			if string(data) != tt.data {
				t.Error("the data was changed")
			}
		})
	}
}

// TestOutline checks that the request in an oversized frame is found, however the frame is split into pieces, and that
// no request is found where there is none.
func TestOutline(t *testing.T) {
	large := strings.Repeat(`x\"}{\"\\`, 100_000)
	binary := func(f wire.ClientFrame) string {
		data, err := wire.EncodeUp(nil, wire.Binary, f)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	call := protocol.Call{Request: protocol.Send, RequestID: 1<<64 - 1, Key: "k", Callee: "bob", Content: large}
	word := wordSample(invitation.Word{
		ID: sampleID, Side: invitation.Callee, Kind: invitation.WordAccepting, Response: large,
	})
	const id = 1<<64 - 1
	for name, tt := range map[string]struct {
		codec wire.Codec
		data  string
		found string // the request that is found, if any
		lost  bool   // the lack of a request is detected before the frame ends
	}{
		"send": {wire.Binary, binary(callSample(call)), "send", false},
		"refuse": {
			wire.Binary, binary(callSample(protocol.Call{Request: protocol.Refuse, RequestID: id, Response: large})),
			"refuse", false,
		},
		"presence": {
			wire.Binary,
			binary(wire.ClientFrame{Request: &wire.Request{
				ID: id, Body: wire.PresenceQuery{Users: make([]invitation.User, 1_000)},
			}}),
			"presence", false,
		},
		"word":                 {wire.Binary, binary(word), "", true},
		"noise":                {wire.Binary, large, "", true},
		"text for binary":      {wire.Binary, `{"send":{"requestId":"18446744073709551615"}}`, "", true},
		"binary, id elsewhere": {wire.Binary, "\x12\xff\xff\x03\x12\x20" + large, "", true},
		"id first": {
			wire.JSON, `{"send":{"requestId":"18446744073709551615","key":"k","content":"` + large + `"}}`, "send", false,
		},
		"id last": {
			wire.JSON, `{"accept":{"response":"` + large + `", "invitationId":"x", "request_id" : 18446744073709551615}}`,
			"accept", false,
		},
		"id in the content": {wire.JSON, `{"send":{"content":"\"requestId\":\"5\"` + large + `"}}`, "", false},
		"two large texts": {
			wire.JSON, `{"send":{"` + large + `":"` + large + `","requestId":"18446744073709551615"}}`, "send", false,
		},
		"large lists": {
			wire.JSON,
			`{"queryPresence":{"users":["` + strings.Repeat(`bob\"]","[{`, 9_999) + `"],"requestId":"18446744073709551615"}}`,
			"presence", false,
		},
		"lists of lists": {
			wire.JSON,
			`{"send":{"content":` + strings.Repeat("[", 99) + strings.Repeat("]", 99) + `,"requestId":"18446744073709551615"}}`,
			"send", false,
		},
		"ping":     {wire.JSON, `{"ping":{"number":"18446744073709551615","` + large + `":0}}`, "", false},
		"not JSON": {wire.JSON, `{"send":{"requestId":"18446744073709551615","content":"` + large, "", false},
		"many fields": {
			wire.JSON, `{"send":{"requestId":"18446744073709551615"` + strings.Repeat(`,"a":1`, 1_000) + `}}`, "", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, cut := range []int{1, 7, 4_096, len(tt.data)} {
				o := wire.NewOutline(tt.codec)
				for part := range slices.Chunk([]byte(tt.data), cut) {
					if o.Add(part); o.Len() > 1<<10 {
						t.Fatalf("%d bytes are kept", o.Len())
					}
				}
				found, number := "", uint64(id)
				switch f, ok := o.Frame(); {
				case ok && f.Request != nil:
					found, number = "presence", f.Request.ID
				case ok:
					found, number = f.Up.Call.Request.String(), f.Up.Call.RequestID
				}
				if found != tt.found || number != id || o.Lost() != tt.lost {
					t.Errorf("in parts of %d: got %q %d, lost is %t", cut, found, number, o.Lost())
				}
			}
		})
	}
}

// TestLoginOfANewerDevice skips reports of a kind that only a newer version has.
func TestLoginOfANewerDevice(t *testing.T) {
	data := `{"login":{"minVersion":1,"maxVersion":9,"words":[{"invitationId":"` + sampleID.String() +
		`","sung":{}},{"invitationId":"` + sampleID.String() + `","seen":{}}]}}`
	frame, err := wire.DecodeUp(wire.JSON, []byte(data))
	if err != nil || len(frame.Login.Words) != 1 || frame.Login.Words[0] != seenWord {
		t.Fatalf("got %+v, %v", frame.Login, err)
	}
}

// TestBadServerFrames lists the frames from a node that a client rejects.
func TestBadServerFrames(t *testing.T) {
	id := `"invitationId":"` + sampleID.String() + `"`
	for name, data := range map[string]string{
		"not JSON":              "hello",
		"view of nothing":       `{"local":{}}`,
		"view of a bad id":      `{"remote":{"invitationId":"x"}}`,
		"local state unknown":   `{"local":{` + id + `,"state":7}}`,
		"local state negative":  `{"local":{` + id + `,"state":-250}}`,
		"remote state unknown":  `{"remote":{` + id + `,"state":7}}`,
		"remote state negative": `{"remote":{` + id + `,"state":-250}}`,
		"code out of range":     `{"local":{` + id + `,"code":256}}`,
		"reason out of range":   `{"remote":{` + id + `,"reason":-1}}`,
		"error out of range":    `{"answer":{"requestId":"1","error":256}}`,
		"answer of a bad id":    `{"answer":{"requestId":"1","invitationId":"x"}}`,
		"answer of a bad view":  `{"answer":{"requestId":"1","local":{}}}`,
		"answer of a bad view2": `{"answer":{"requestId":"1","remote":{}}}`,
		"ending out of range":   `{"ending":{"code":65536}}`,
		"retell of nothing":     `{"retell":{"side":1}}`,
		"retell of no side":     `{"retell":{` + id + `}}`,
		"retell of a new side":  `{"retell":{` + id + `,"side":3}}`,
	} {
		t.Run(name, func(t *testing.T) {
			frame, err := wire.DecodeDown(wire.JSON, []byte(data))
			if !errors.Is(err, wire.ErrBadFrame) {
				t.Fatalf("got %+v, %v", frame, err)
			}
			checkReason(t, err)
		})
	}
}

// TestUnknownServerFrame checks that a client ignores an unknown frame, and keeps the numbers of codes and reasons that
// it cannot name.
func TestUnknownServerFrame(t *testing.T) {
	for codec, data := range map[wire.Codec]string{wire.Binary: "\xa2\x06\x00", wire.JSON: `{"weather":{"rain":true}}`} {
		if _, err := wire.DecodeDown(codec, []byte(data)); !errors.Is(err, wire.ErrUnknownFrame) {
			t.Errorf("%s: got %v", codec, err)
		}
	}
	frame, err := wire.DecodeDown(wire.JSON,
		[]byte(`{"local":{"invitationId":"`+sampleID.String()+`","state":6,"code":99,"reason":98}}`))
	if err != nil || frame.Down.Notice.Code != 99 || frame.Down.Notice.Reason != 98 {
		t.Errorf("got %+v, %v", frame.Down.Notice, err)
	}
}

// TestEncodeRefuses lists the programming errors that the encoder rejects.
func TestEncodeRefuses(t *testing.T) {
	word := func(w invitation.Word) wire.ClientFrame { return wordSample(w) }
	for name, frame := range map[string]wire.ClientFrame{
		"nothing":         {},
		"unknown request": callSample(protocol.Call{RequestID: 1}),
		"no word":         word(invitation.Word{ID: sampleID}),
		"done of no side": word(invitation.Word{ID: sampleID, Kind: invitation.WordDone}),
		"login, no word":  {Login: &wire.Login{Login: invitation.Login{Words: make([]invitation.Word, 1)}}},
		"many words": {
			Login: &wire.Login{Login: invitation.Login{Words: make([]invitation.Word, invitation.MaxLoginWords+1)}},
		},
	} {
		if out, err := wire.EncodeUp([]byte("kept"), wire.Binary, frame); err == nil || string(out) != "kept" {
			t.Errorf("%s: got %q, %v", name, out, err)
		}
	}
	if out, err := wire.EncodeDown([]byte("kept"), wire.JSON, wire.ServerFrame{}); err == nil || string(out) != "kept" {
		t.Errorf("nothing down: got %q, %v", out, err)
	}
	broken := noticeSample(protocol.Notice{ID: sampleID, Side: invitation.Caller, Response: "\xff"})
	if out, err := wire.EncodeDown([]byte("kept"), wire.Binary, broken); err == nil || string(out) != "kept" {
		t.Errorf("not UTF-8 down: got %q, %v", out, err)
	}
}
