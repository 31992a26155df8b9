package peerwire

import (
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/ask"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func requestMessage(r *ask.Request) proto.Message {
	return &peerpb.NodeRequest{
		Id: r.ID, Node: r.Node, Method: r.Method, RemainingUs: uint64(max(r.Remaining, 0) / time.Microsecond), Body: r.Body,
		Origin: r.Origin,
	}
}

func request(data []byte) (*ask.Request, error) {
	m := new(peerpb.NodeRequest)
	if err := unmarshal.Unmarshal(data, m); err != nil {
		return nil, malformed("not a node's request")
	}
	if m.GetId() == 0 || m.GetNode() == "" {
		return nil, malformed("a request that cannot be answered")
	}
	return &ask.Request{
		ID: m.GetId(), Node: m.GetNode(), Method: m.GetMethod(),
		Remaining: duration(int64(min(m.GetRemainingUs(), math.MaxInt64))), Body: m.GetBody(), Origin: m.GetOrigin(),
	}, nil
}

func responseMessage(r *ask.Response) proto.Message {
	return &peerpb.NodeResponse{Id: r.ID, Code: r.Code, Message: r.Message, Detail: r.Detail, Body: r.Body}
}

func response(data []byte) (*ask.Response, error) {
	m := new(peerpb.NodeResponse)
	if err := unmarshal.Unmarshal(data, m); err != nil {
		return nil, malformed("not a node's response")
	}
	if m.GetId() == 0 {
		return nil, malformed("a response to nothing")
	}
	return &ask.Response{
		ID: m.GetId(), Code: m.GetCode(), Message: m.GetMessage(), Detail: m.GetDetail(), Body: m.GetBody(),
	}, nil
}
