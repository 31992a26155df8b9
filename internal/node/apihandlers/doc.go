// Package apihandlers handles the requests of the API about the users, invitations and outcomes of one node. Package
// apiserver authenticates the caller, and package rpc carries the request to this node.
//
// # Calls on behalf of a user
//
// To send an invitation, the node logs in a device of the caller, named [Device], in this process. It is a client of
// package client, which also confirms accepts and retries lost messages. It logs out after the end of its last call.
//
// Each call has a [Record], of which another node has a copy. When another node takes over the user's part of the
// directory, after a drain, a join or a loss, that node restores the calls from their records and resumes the session,
// as a phone does that connects to another node.
//
// All methods are safe for concurrent use. Every error is one of package apierror.
package apihandlers
