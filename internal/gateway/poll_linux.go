package gateway

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// A poller polls the sockets of its share of the connections with epoll, and reads those that have input. An idle
// connection costs only its conn and a map entry, while a goroutine that waits in a read costs 3 KiB
// (docs/contributors/adr/0006-websocket-library.md). The poller owns the file descriptors.
//
// Each socket is registered once, edge-triggered, for input, output and hang-up. If a connection already has a reader
// or a writer, its event is only noted in conn.readable and conn.writableAgain.
type poller struct {
	g    *Gateway
	fd   int      // the epoll instance
	file *os.File // owns fd; the runtime's own poller waits for it, so that no thread blocks

	handleFn func() // handle, as a value that is allocated once

	events     [128]syscall.EpollEvent
	count      int
	buf        [readSize]byte
	unfinished []*conn // connections with more input than one turn reads

	probeIn, probeOut int // a pipe: its events queue behind the connections' events

	probeMu sync.Mutex
	probes  []func() // one for each byte in the pipe, the oldest first
}

// probeID marks the events of the pipe. No connection has this id.
const probeID = 0

const (
	epollEdge  = 1 << 31 // EPOLLET, which package syscall has as a negative number
	epollWatch = syscall.EPOLLIN | syscall.EPOLLOUT | syscall.EPOLLRDHUP | epollEdge
	epollOver  = syscall.EPOLLRDHUP | syscall.EPOLLHUP | syscall.EPOLLERR
	epollRead  = syscall.EPOLLIN | epollOver
	epollWrite = syscall.EPOLLOUT | syscall.EPOLLHUP | syscall.EPOLLERR
)

func newPoller(g *Gateway) (*poller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := syscall.SetNonblock(fd, true); err != nil {
		return nil, errors.Join(os.NewSyscallError("fcntl", err), syscall.Close(fd))
	}
	p := &poller{g: g, fd: fd, file: os.NewFile(uintptr(fd), "epoll")}
	if err := p.openProbes(); err != nil {
		return nil, errors.Join(err, p.file.Close())
	}
	p.handleFn = p.handle
	go p.run()
	return p, nil
}

// openProbes opens the pipe and registers it with epoll.
func (p *poller) openProbes() error {
	var pipe [2]int
	if err := syscall.Pipe2(pipe[:], syscall.O_NONBLOCK|syscall.O_CLOEXEC); err != nil {
		return os.NewSyscallError("pipe2", err)
	}
	p.probeOut, p.probeIn = pipe[0], pipe[1]
	event := syscall.EpollEvent{Events: syscall.EPOLLIN | epollEdge} // its data is probeID
	if err := syscall.EpollCtl(p.fd, syscall.EPOLL_CTL_ADD, p.probeOut, &event); err != nil {
		return errors.Join(os.NewSyscallError("epoll_ctl", err), syscall.Close(p.probeIn), syscall.Close(p.probeOut))
	}
	return nil
}

// probe sends a probe, and reports whether it could. The poller calls done after it has handled all earlier events. The
// caller holds Gateway.pollMu.
func (p *poller) probe(done func()) bool {
	p.probeMu.Lock()
	defer p.probeMu.Unlock()
	if n, err := rawio.Write(p.probeIn, []byte{0}); n != 1 || err != nil {
		return false
	}
	p.probes = append(p.probes, done)
	return true
}

// receiveProbes reads all probes from the pipe, because epoll reports them with a single event.
func (p *poller) receiveProbes() {
	p.probeMu.Lock()
	probes := p.probes
	p.probes = nil
	_, _ = rawio.Read(p.probeOut, make([]byte, len(probes))) // the pipe has that many bytes
	p.probeMu.Unlock()
	for _, done := range probes {
		done()
	}
}

// adopt moves the socket of tcp to c.fd, and closes tcp. If it fails, it changes neither.
func (p *poller) adopt(c *conn, tcp *net.TCPConn) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	fd := -1
	if err := raw.Control(func(old uintptr) { fd = duplicate(int(old)) }); err != nil || fd < 0 {
		return
	}
	_ = tcp.Close() // the socket lives on in fd
	c.fd = int32(fd)
}

// watch registers c with epoll.
func (p *poller) watch(c *conn) bool {
	event := syscall.EpollEvent{Events: epollWatch, Fd: int32(c.id), Pad: int32(c.id >> 32)}
	return syscall.EpollCtl(p.fd, syscall.EPOLL_CTL_ADD, int(c.fd), &event) == nil
}

// duplicate returns a copy of the descriptor fd, or -1 if the process has too many open files.
func duplicate(fd int) int {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	dup, err := syscall.Dup(fd)
	if err != nil {
		return -1
	}
	syscall.CloseOnExec(dup)
	return dup
}

// stop stops the poller without waiting for it. All its connections must have ended.
func (p *poller) stop() { _ = p.file.SetReadDeadline(time.Unix(1, 0)) }

// run polls once at the start and again after each event, until stop is called.
func (p *poller) run() {
	raw, _ := p.file.SyscallConn()    // fails only for a nil file
	_ = raw.Read(func(uintptr) bool { // a single Read, because each new Read would lose an event that came during poll
		p.poll()
		return false
	})
	_, _, _ = p.file.Close(), syscall.Close(p.probeIn), syscall.Close(p.probeOut)
}

// manyEvents is the number of events at which the poller polls again before it waits, because handling that many events
// takes a while.
const manyEvents = 16

// poll handles the events that have arrived. It never waits for more: a batch is whatever has come in while the poller
// handled the previous one.
func (p *poller) poll() {
	for {
		var err error
		if p.count, err = rawio.Events(p.fd, p.events[:]); errors.Is(err, syscall.EINTR) {
			continue
		}
		switch s := p.g.config.Scheduler; {
		case p.count+len(p.unfinished) == 0:
		case s != nil:
			s.DeliverAndRun(p.handleFn)
		default:
			p.handle()
		}
		if p.count < manyEvents && len(p.unfinished) == 0 {
			return
		}
	}
}

// handle handles the events of one epoll_wait.
func (p *poller) handle() {
	more := p.unfinished
	p.unfinished = nil
	for _, c := range more {
		p.readConn(c)
	}
	for _, e := range p.events[:p.count] {
		id := uint64(uint32(e.Fd)) | uint64(uint32(e.Pad))<<32
		if id == probeID {
			p.receiveProbes()
			continue
		}
		c, ok := p.g.conns.get(id).(*conn)
		if !ok {
			continue // it has ended meanwhile
		}
		if e.Events&epollWrite != 0 {
			c.writable()
		}
		if e.Events&epollRead != 0 && c.startReading(e.Events&epollOver != 0) {
			p.readConn(c)
		}
	}
}

// maxReads is the number of reads after which the other connections get a turn.
const maxReads = 8

// readConn reads and handles the input of c while the poller is its reader. After maxReads it continues in the next
// turn. For work that may block it starts a goroutine, which becomes the reader.
func (p *poller) readConn(c *conn) {
	for range maxReads {
		n, wait := c.readSome(p.buf[:])
		if work := c.feedSafely(p.buf[:n]); work != nil {
			go c.readOnGoroutine(work)
			return
		}
		if wait && c.stopReading() {
			return
		}
	}
	p.unfinished = append(p.unfinished, c)
}

// read reads once. empty reports that there is no input; an event follows when there is. At the end of the stream it
// returns 0, false, nil.
func (p *poller) read(fd int32, b []byte) (n int, empty bool, err error) {
	n, err = rawio.Read(int(fd), b)
	if err == syscall.EAGAIN { //nolint:errorlint // a bare errno
		return 0, true, nil
	}
	return max(n, 0), false, err
}

// write writes once. full reports that the socket is full; an event follows when it has room.
func (p *poller) write(fd int32, b []byte) (n int, full bool, err error) {
	n, err = rawio.Write(int(fd), b)
	if err == syscall.EAGAIN { //nolint:errorlint // a bare errno
		return 0, true, nil
	}
	return max(n, 0), false, err
}

// hangUp shuts the connection down. The descriptor stays valid for its reader and writer.
func (p *poller) hangUp(fd int32) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) }

// close closes the descriptor, which also removes it from epoll.
func (p *poller) close(fd int32) { _ = syscall.Close(int(fd)) }
