package wire

import (
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// The binary frames of an accepted invitation and the messages of a call take the fast path: the code that vtprotobuf
// generates for the messages listed in messages/buf.gen.yaml. That code does not check that strings are UTF-8, so this
// file does. The protobuf library handles all other frames, and every frame that the fast path rejects. A new kind of
// frame therefore needs no change here.

// A frame has one field, and the number of that field is the kind of the frame.
var (
	sendField     = fieldNumber(new(clientpb.ClientFrame), "send")
	acceptField   = fieldNumber(new(clientpb.ClientFrame), "accept")
	wordField     = fieldNumber(new(clientpb.ClientFrame), "word")
	textUpField   = fieldNumber(new(clientpb.ClientFrame), "call_message")
	textDownField = fieldNumber(new(clientpb.ServerFrame), "call_message")
	answerField   = fieldNumber(new(clientpb.ServerFrame), "answer")
	localField    = fieldNumber(new(clientpb.ServerFrame), "local")
	remoteField   = fieldNumber(new(clientpb.ServerFrame), "remote")
)

func fieldNumber(m proto.Message, name protoreflect.Name) protowire.Number {
	return m.ProtoReflect().Descriptor().Fields().ByName(name).Number()
}

// decodeFast is DecodeUp on the fast path. If ok is false, the caller must use the library.
func decodeFast(data []byte) (frame ClientFrame, ok bool) {
	var err error
	switch field, body := onlyField(data); field {
	case sendField:
		var m clientpb.Send
		if ok = m.UnmarshalVT(body) == nil && sendIsUTF8(&m); ok {
			frame, err = callFrame(sendCall(&m))
		}
	case acceptField:
		var m clientpb.Accept
		if ok = m.UnmarshalVT(body) == nil && allUTF8(m.GetInvitationId(), m.GetResponse()); ok {
			frame, err = callFrame(acceptCall(&m))
		}
	case wordField:
		var m clientpb.Word
		if ok = m.UnmarshalVT(body) == nil && wordIsUTF8(&m); ok {
			frame, err = wordFrame(&m)
		}
	case textUpField:
		var m clientpb.CallMessage
		if ok = m.UnmarshalVT(body) == nil && callMessageIsUTF8(&m); ok {
			frame, err = callMessageUp(&m)
		}
	}
	return frame, ok && err == nil
}

// onlyField returns the number and the content of the field that data consists of. The number is 0 unless data is
// exactly one length-delimited field.
func onlyField(data []byte) (protowire.Number, []byte) {
	field, wireType, tagSize := protowire.ConsumeTag(data)
	if tagSize < 0 || wireType != protowire.BytesType {
		return 0, nil
	}
	body, size := protowire.ConsumeBytes(data[tagSize:])
	if size != len(data)-tagSize {
		return 0, nil
	}
	return field, body
}

// appendFast appends f to buf. If ok is false, the caller must use the library.
func appendFast(buf []byte, f *clientpb.ServerFrame) (out []byte, ok bool) {
	switch m := f.GetFrame().(type) {
	case *clientpb.ServerFrame_Answer:
		if answerIsUTF8(m.Answer) {
			return appendField(buf, answerField, m.Answer)
		}
	case *clientpb.ServerFrame_Local:
		if localIsUTF8(m.Local) {
			return appendField(buf, localField, m.Local)
		}
	case *clientpb.ServerFrame_Remote:
		if remoteIsUTF8(m.Remote) {
			return appendField(buf, remoteField, m.Remote)
		}
	case *clientpb.ServerFrame_CallMessage:
		if callMessageIsUTF8(m.CallMessage) {
			return appendField(buf, textDownField, m.CallMessage)
		}
	}
	return nil, false
}

// fastMessage is a message for which vtprotobuf has generated code.
type fastMessage interface {
	SizeVT() int
	MarshalToSizedBufferVT(buf []byte) (int, error)
}

func appendField(buf []byte, field protowire.Number, m fastMessage) (out []byte, ok bool) {
	size := m.SizeVT()
	buf = protowire.AppendVarint(protowire.AppendTag(buf, field, protowire.BytesType), uint64(size))
	out = slices.Grow(buf, size)[:len(buf)+size]
	_, err := m.MarshalToSizedBufferVT(out[len(buf):])
	return out, err == nil
}

func sendIsUTF8(m *clientpb.Send) bool {
	return allUTF8(
		m.GetKey(), m.GetCallee(), m.GetContent(), m.GetChannelId(), m.GetGroup(), m.GetResumed().GetConfirmedDevice(),
		m.GetAddTo(), m.GetGrant(),
	)
}

func wordIsUTF8(m *clientpb.Word) bool {
	return allUTF8(m.GetInvitationId(), m.GetSeen().GetAccepting().GetResponse(), m.GetConfirmed().GetCalleeDevice())
}

func callMessageIsUTF8(m *clientpb.CallMessage) bool {
	return allUTF8(m.GetInvitationId(), m.GetText(), m.GetPeer(), m.GetEarlyOffer()) && allUTF8(m.GetMoreTexts()...)
}

func answerIsUTF8(m *clientpb.Answer) bool {
	return allUTF8(m.GetInvitationId(), m.GetCause(), m.GetMessage()) &&
		addressIsUTF8(m.GetAddress()) &&
		localIsUTF8(m.GetLocal()) && remoteIsUTF8(m.GetRemote())
}

func addressIsUTF8(m *clientpb.Address) bool {
	for _, callee := range m.GetCallees() {
		if !allUTF8(callee.GetUser(), callee.GetKey()) {
			return false
		}
	}
	return allUTF8(m.GetGroup(), m.GetGrant())
}

func localIsUTF8(m *clientpb.LocalView) bool {
	return allUTF8(m.GetInvitationId(), m.GetCallee(), m.GetResponse(), m.GetConfirmDevice()) &&
		allUTF8(m.GetCalleeName(), m.GetCalleePicture())
}

func remoteIsUTF8(m *clientpb.RemoteView) bool {
	for _, member := range m.GetRoster().GetMembers() {
		if !allUTF8(member.GetUser(), member.GetName(), member.GetPicture()) {
			return false
		}
	}
	return allUTF8(m.GetInvitationId(), m.GetCaller(), m.GetContent(), m.GetChannelId(), m.GetResponse()) &&
		allUTF8(m.GetCallerName(), m.GetCallerPicture(), m.GetRoster().GetCallId()) &&
		allUTF8(m.GetRoster().GetReturnedFrom(), m.GetRoster().GetReturnReason(), m.GetRoster().GetReturnedFromName())
}

func allUTF8(texts ...string) bool {
	for _, text := range texts {
		if text != "" && !utf8.ValidString(text) { // most are empty
			return false
		}
	}
	return true
}
