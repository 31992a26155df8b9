// Package pushmock has stand-ins for what push notifications need outside a node.
package pushmock
