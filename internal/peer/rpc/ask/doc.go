// Package ask sends requests from one node to another, over the routes of package cluster, and waits for the response.
// It is for requests of operators and back ends. Messages between actors need no response, and do not use it.
//
//	asker := ask.New(ask.Config{Self: "a", Reply: reply})
//	body, err := asker.Ask(ctx, send, "GetUser", request)
//
// The router's Deliver calls [Asker.HandleRequest] with the requests of others and [Asker.HandleResponse] with their
// answers.
//
// # Guarantees
//
// A request of Ask is served at most once, and answered at most once. It is not repeated. If no response arrives
// because a message was lost or a node has died, Ask returns [ErrNoAnswer]. The caller may then try again if the
// request can safely be served twice. AskRepeatedly does that by itself, and uses the first response. A deadline is
// sent as the time that remains.
//
// Ask, HandleRequest and what they call are safe for concurrent use. HandleRequest never blocks. The requests that wait
// for a response, and the requests that are served at once for other nodes, are limited. Above the limit a request is
// rejected with [Unavailable], unless it repeats a request that is being served.
package ask
