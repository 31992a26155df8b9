// Package stories tests the whole product: real nodes with a store, a webhook and may-invite, and apps with the real Go
// SDK, on the fake clock of a testing/synctest bubble.
//
// A [Story] is a text that says what people, the back end and the nodes do, and when. [Draw] and [DrawRings] make a
// story from a seed, and [Parse] reads one that was written by hand or printed by a failure. [Play] runs it, and
// returns a chronicle for package judge. [Try] does both, and also runs a story of two again after a declined add.
//
// docs/contributors/verification.md has the commands and the verbs.
package stories
