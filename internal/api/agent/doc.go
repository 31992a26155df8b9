// Package agent handles the requests of the API about the users, invitations and outcomes of one node. Package
// apiserver authenticates the caller, and package rpc carries the request to this node.
//
// # Calls on behalf of a user
//
// To send an invitation, the node logs in a device of the caller, named [Device], in this process. This device is
// called an agent. It uses package client, which also confirms accepts and retries lost messages. It logs out when its
// last call has ended.
//
// Each call has a [Record], which is replicated to another node. After a drain, a join or the loss of a node, another
// node may take over the user's part of the directory. That node restores the calls from their records and resumes the
// session, like a phone that reconnects to another node.
//
// All methods are safe for concurrent use. Every error comes from package apierror.
package agent
