// Package client is the Go SDK of ringfleet: it makes and receives calls, and the invitations with which they begin.
//
// # Calls
//
// A [Call] lasts from the ringing to the hang-up, and carries the application's messages, such as SDP.
//
//	bob.OnCall(func(call *client.Call) { call.Accept(ctx, "") })
//	...
//	call, err := alice.Call(ctx, "bob", client.CallOptions{Content: "lunch?"})
//	answer, err := call.Answered(ctx)
//	err = call.Send("hello")
//	message, err := call.Receive(ctx)
//	call.HangUp("")
//	end, err := call.Ended(ctx)
//
// # Invitations
//
// A program that only needs the ringing and its answer uses invitations. They never make a user busy.
//
//	c := client.New(&client.WebSocket{URLs: []string{"ws://localhost:8080"}}, client.Options{User: "alice"})
//	c.OnRemoteInvitation(func(r *client.RemoteInvitation) {
//		r.Accept(ctx, "coming")
//	})
//	err := c.Login(ctx)
//	...
//	call := c.NewLocalInvitation("bob")
//	call.SetContent("lunch?")
//	err = call.Send(ctx) // the node has accepted it
//	err = call.Wait(ctx) // it has ended
//	if call.State() == invitation.LocalAcceptedByRemote { … }
//	...
//	err = c.Logout(ctx)
//	c.Close()
//
// A [Client] is one device of one user. A [LocalInvitation] is the caller's view of one call, a [RemoteInvitation] the
// callee's. Package invitation defines their states, codes and reasons, which are explained in docs/spec.md.
//
// # Guarantees
//
// Each invitation that was sent or shown gets exactly one terminal event in this client, and its events come in the
// order of docs/spec.md §3. If one side has "accepted", so has the other. The client confirms accepts, acknowledges
// views and repeats unanswered requests by itself, whether or not the application's callbacks run. A request takes
// effect once, however often it is repeated.
//
// # Groups
//
// A [GroupInvitation] calls several users: the first to answer takes the call, and the others stop ringing.
//
//	team := c.NewGroupInvitation("bob", "carol", "dave")
//	err := team.Send(ctx)
//	err = team.Wait(ctx)
//	if who := team.Accepted(); who != nil { … who.Callee() … }
//
// # Lost connections
//
// When the connection is lost the client reconnects by itself, after a random wait that grows with each failure, and
// resumes the session: live invitations continue, and events report what has changed. Methods that wait keep waiting.
// The events are SessionReconnecting and SessionConnected. A client that stays disconnected for longer than the linger
// ends its live invitations as failures with reason OUTCOME_FORGOTTEN. An app that the operating system had suspended
// should call [Client.Reconnect].
//
// A connection can die silently, for example when the node's machine fails. While a request is unanswered or a call is
// live, a client on a [WebSocket] notices that after about 5 s, which is soon enough for its calls.
//
// Time in which the machine sleeps counts as time without a connection, unless the connection survives. The client
// notices a sleep by the wall clock, and checks the connection first, so changing the system clock does not end a call.
//
// Some errors end the session, for example a login of another device (EndRemoteLogin) or a token that keeps being
// rejected (EndUnauthorized, see [WebSocket]). [invitation.Ends] lists them. Every live invitation then gets its
// terminal event. That is CANCELED for an invitation that this device sent and did not confirm, and otherwise FAILURE
// with OUTCOME_FORGOTTEN. SessionEnded follows, and the client may Login again when the user asks.
//
// # Errors
//
// A request that breaks a rule returns an error in which errors.Is and errors.As find the contract's
// [invitation.CallError]. Such a request has changed nothing. Errors of the session are [ErrNotLoggedIn], [ErrClosed],
// and the errors in which errors.Is finds an [invitation.End]. A method whose context ends only stops waiting: the
// request may still take effect, and the events report the result.
//
// # Concurrency
//
// Everything is safe for concurrent use. Callbacks and the channel of [Client.Events] are served by one goroutine per
// client, which exists only while there are events. Events come one at a time, in the order in which things happened,
// and never with a lock held. A callback may call any method, including those that wait, but while it runs the client's
// other events wait. The protocol keeps running. When a callback runs, State may be ahead of its event.
// [Options.MaxInvitations] bounds the waiting events.
//
// A client that is logged in has no goroutine of its own and, unless a request is unanswered or a call is live, no
// timer; its carrier may have them.
//
// # Carriers
//
// [WebSocket] connects to a node over the network. A program that embeds a node gets a [Carrier] from the node. With
// that carrier the same API needs neither a socket nor serialization.
//
// # Testing
//
// Implement [Carrier]: a hundred lines suffice for a fake node.
package client
