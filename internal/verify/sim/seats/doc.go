// Package seats simulates one long call between alice and bob, with the real machines of nodes and devices and a model
// of the media. Package sim covers the handshake and short calls under overlapping faults. Here the world knows for how
// long the two have really talked, and what the call must survive.
//
// A world has several episodes that must not end the call, and then one ending, whose record is judged. A third user
// and often alice tell lies throughout. The package consists of tests:
//
//	go test ./internal/verify/sim/seats -seats.from 17 -seats.worlds 1 -seats.trace -v
//	go test ./internal/verify/sim/seats -run Mutants -seats.mutants
package seats
