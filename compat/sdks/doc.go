// Package sdks compares the public APIs of the Swift, Kotlin and Dart SDKs with their APIs at the promised commit.
//
// Each language's own tools list the declarations. Every earlier declaration must still exist with the same signature.
// An earlier enum or sealed type gains no case, and an interface that apps implement gains no required member.
package sdks
