// Package e2e tests whole calls: real WebSockets and a real node, as an embedder starts it. It has no code except
// tests.
//
// The nodes have production settings: clients need a JWT, and there is no API. Only the examples of the manual log in
// without a token.
//
// Most tests run in synctest bubbles, with fake time and connections in memory. So the timers of the contract are
// tested exactly and at their real length. Tests that depend on the kernel (readers that stop, abandoned connections)
// run over loopback.
//
// The files security_*_test.go check the guards of docs/operators/security.md, and run phones that act at random.
// Package testnode starts the nodes.
//
// Some tests need a device that misbehaves, which the SDK never does. They use a test device that speaks the protocol
// itself, and that the test can silence.
package e2e
