package features_test

import (
	"context"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/messages/apipb"
	rpc "github.com/ringfleet/ringfleet/messages/apipb/apipbconnect"
)

// A via is an interface through which users reach a node. It is a column of the table.
type via int

const (
	inProcess  via = iota // Node.API, or the Go SDK on Node.Dial
	overJSON              // JSON over HTTP/1.1, or over a WebSocket
	overBinary            // gRPC, or the binary encoding over a WebSocket
	overTunnel            // a tunnel whose socket is in memory
	numVias
)

// connectAPIs makes the clients of a node's API.
func (w *world) connectAPIs(node *ringfleet.Node) {
	var http2 http.Protocols
	http2.SetUnencryptedHTTP2(true)
	w.apis[inProcess] = *node.API()
	w.apis[overJSON] = w.remoteAPI(node, new(http.Transport), connect.WithProtoJSON())
	w.apis[overBinary] = w.remoteAPI(node, &http.Transport{Protocols: &http2}, connect.WithGRPC())
	for _, v := range []via{overJSON, overBinary} { // opens the connections
		_, err := w.apis[v].GetCluster(w.ctx, connect.NewRequest(&apipb.GetClusterRequest{}))
		w.must(err)
	}
}

func (w *world) remoteAPI(node *ringfleet.Node, transport *http.Transport, o connect.ClientOption) ringfleet.API {
	w.Cleanup(transport.CloseIdleConnections)
	c, url := &http.Client{Transport: transport}, "http://"+node.APIAddress().String()
	return ringfleet.API{
		InvitationServiceClient: rpc.NewInvitationServiceClient(c, url, o),
		AnswerServiceClient:     rpc.NewAnswerServiceClient(c, url, o),
		GroupServiceClient:      rpc.NewGroupServiceClient(c, url, o),
		CallServiceClient:       rpc.NewCallServiceClient(c, url, o),
		CallLimitServiceClient:  rpc.NewCallLimitServiceClient(c, url, o),
		MemberServiceClient:     rpc.NewMemberServiceClient(c, url, o),
		BusyServiceClient:       rpc.NewBusyServiceClient(c, url, o),
		UserServiceClient:       rpc.NewUserServiceClient(c, url, o),
		PushServiceClient:       rpc.NewPushServiceClient(c, url, o),
		HistoryServiceClient:    rpc.NewHistoryServiceClient(c, url, o),
		DiagnosisServiceClient:  rpc.NewDiagnosisServiceClient(c, url, o),
		ClusterServiceClient:    rpc.NewClusterServiceClient(c, url, o),
	}
}

type (
	// api shortens method expressions, such as api.GetUser.
	api = ringfleet.API

	procedure[Request, Response any] = func(
		api, context.Context, *connect.Request[Request],
	) (*connect.Response[Response], error)
)

// ask calls a procedure in the process, and does not time it.
func (w *world) ask[Request, Response any](p procedure[Request, Response], request *Request) *Response {
	w.Helper()
	response, err := p(w.apis[inProcess], w.ctx, connect.NewRequest(request))
	w.must(err)
	return response.Msg
}

// timeAsk times the feature's own procedure through the interface of the round.
func (w *world) timeAsk[Request, Response any](p procedure[Request, Response], request *Request) *Response {
	w.Helper()
	if name := proto.MessageName(any(request).(proto.Message)).Name(); string(name) != w.feature+"Request" {
		w.Fatalf("the row of %s times a %s", w.feature, name)
	}
	var response *connect.Response[Response]
	var err error
	w.time(func() { response, err = p(w.apis[w.via], w.ctx, connect.NewRequest(request)) })
	w.must(err)
	return response.Msg
}

// carrier returns the interface of the round for a device. Devices get the nodes in turn.
func (w *world) carrier() client.Carrier {
	nodes := w.cluster.Nodes()
	node := nodes[len(w.phones)%len(nodes)]
	switch w.via {
	case overJSON, overBinary:
		return &client.WebSocket{URLs: []string{"ws://" + node.ClientAddress().String()}, JSON: w.via == overJSON}
	case overTunnel:
		return w.tunnel(node)
	default:
		return node
	}
}

func (w *world) tunnel(node *ringfleet.Node) client.Carrier {
	var server *ringfleet.TunnelServer
	tunnels := client.NewTunnelClient(func(_ context.Context, message string) error {
		server.Receive(message)
		return nil
	})
	server = node.NewTunnelServer(ringfleet.TunnelOptions{Send: func(_ context.Context, message string) error {
		tunnels.Receive(message)
		return nil
	}})
	w.Cleanup(server.Close)
	return &client.Tunneled{Open: tunnels.Open}
}

// withoutSockets connects new devices in the process until restore is called, whichever interface the round has.
func (w *world) withoutSockets() (restore func()) {
	v := w.via
	w.via = inProcess
	return func() { w.via = v }
}
