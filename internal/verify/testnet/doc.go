// Package testnet connects Linux network namespaces by a network that delays and drops packets. Each host is a
// namespace with one TUN device, and this process routes the IP packets between the devices. So the kernel's TCP sees
// real delay and loss, and the kernel needs no netem.
//
// The process must be root, and must run in a new network namespace, which becomes the first host. No packet can leave
// the network, and nothing of it outlasts the process. It needs the programs ip and nsenter, and nft for
// [Host.RejectTCP].
package testnet
