// Package rawio reads and writes sockets with system calls that bypass Go's scheduler.
//
// Before a system call the runtime prepares for the thread to block, and wakes its monitor thread if the process was
// idle. The monitor then runs every 20 µs for a millisecond or more. For a non-blocking socket this work is wasted, and
// a process that is idle between messages pays for it with every message. Without this package, a node at 60 calls a
// second would need an eighth more CPU.
//
// Use this package only for non-blocking descriptors, because the scheduler cannot give the thread's processor to other
// goroutines during these calls.
package rawio
