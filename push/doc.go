// Package push has the types that configure a node's push notifications: the apps and their credentials ([Config]),
// the devices that can be woken ([Registration], [Store]), and what they receive ([Payload]).
//
// A push only wakes the app, and may be lost, late or duplicated. The connection decides whether the phone rings.
package push
