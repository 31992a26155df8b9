package apiserver

import (
	"errors"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// addCallUUIDs sets call_uuid in all invitations of a response. The node that received the request does this, so
// that no handler has to.
func addCallUUIDs(response any) {
	switch m := response.(type) {
	case *apipb.Invitation:
		if id, err := invitation.ParseID(m.GetId()); err == nil {
			m.CallUuid = id.CallUUID()
		}
	case proto.Message:
		m.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
			switch {
			case field.Message() == nil || field.IsMap():
			case field.IsList():
				for i := range value.List().Len() {
					addCallUUIDs(value.List().Get(i).Message().Interface())
				}
			default:
				addCallUUIDs(value.Message().Interface())
			}
			return true
		})
	}
}

// warningHeader is the response header that names a probable mistake in a request, if the mistake did not make the
// request fail.
const warningHeader = "Ringfleet-Warning"

// callUUIDHint explains why no invitation was found for an id that satisfies looksLikeCallUUID.
const callUUIDHint = "this looks like a call_uuid, which cannot be converted back to an id: pass the invitation's id"

// looksLikeCallUUID reports whether text has the version and the variant of a call_uuid. One in 64 values of the field
// uuid has the same version and variant by chance, so such a text must still be looked up.
func looksLikeCallUUID(text string) bool {
	id, err := invitation.ParseUUID(text)
	return err == nil && id.UUID() == id.CallUUID()
}

// namesCallUUID reports whether the invitation_id of a request looks like a call_uuid.
func namesCallUUID(request any) bool {
	r, ok := request.(interface{ GetInvitationId() string })
	return ok && looksLikeCallUUID(r.GetInvitationId())
}

// withHint returns an error of the API with a hint after its message.
func withHint(err error, hint string) error {
	err = apierror.Typed(err)
	failed, ok := errors.AsType[*connect.Error](err)
	if !ok {
		return err
	}
	hinted := connect.NewError(failed.Code(), errors.New(failed.Message()+"; "+hint))
	for _, detail := range failed.Details() {
		hinted.AddDetail(detail)
	}
	return hinted
}
