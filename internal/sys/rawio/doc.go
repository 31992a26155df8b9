// Package rawio reads and writes sockets with system calls that bypass Go's scheduler.
//
// Before a system call the runtime prepares for the thread to block, and wakes its monitor thread
// if the process was idle. That then runs every 20 µs for a millisecond or
// more. For a non-blocking socket that is wasted, and a process that is idle between two messages
// pays it with each. A node at 60 calls a second would need an eighth more CPU.
//
// Only for descriptors that do not block: the scheduler cannot give the thread's processor to others meanwhile.
package rawio
