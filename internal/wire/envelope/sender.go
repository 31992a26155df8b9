package envelope

import (
	"context"
	"sync"
	"time"
)

const (
	// maxPosted limits the messages that wait for a blocked socket. The oldest is dropped, which is a loss like any
	// other.
	maxPosted = 8
	// postTimeout limits the time for which a posted message waits for the socket.
	postTimeout = 10 * time.Second
)

// A Sender passes messages to a platform's socket, one at a time. It has a goroutine only while posted messages wait.
type Sender struct {
	send func(ctx context.Context, message string) error
	turn chan struct{} // has an element during a call of send

	mu      sync.Mutex
	posted  []Message
	posting bool // a goroutine sends posted
}

// NewSender returns a sender that calls send.
func NewSender(send func(ctx context.Context, message string) error) *Sender {
	return &Sender{send: send, turn: make(chan struct{}, 1)}
}

// Send waits for its turn, and then sends the result of next. So no message can overtake a frame that it counts.
func (s *Sender) Send(ctx context.Context, next func() (Message, error)) error {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-s.turn }()
	m, err := next()
	if err != nil {
		return err
	}
	return s.send(ctx, m.String())
}

// Post sends a message that may be lost. It does not block.
func (s *Sender) Post(m Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.posted) == maxPosted {
		s.posted = s.posted[1:]
	}
	s.posted = append(s.posted, m)
	if !s.posting {
		s.posting = true
		go s.sendPosted()
	}
}

// Try sends a message that may be lost, and waits until that has succeeded or failed.
func (s *Sender) Try(m Message) {
	ctx, cancel := context.WithTimeout(context.Background(), postTimeout)
	defer cancel()
	_ = s.Send(ctx, func() (Message, error) { return m, nil }) // an end repeats what needs an answer
}

func (s *Sender) sendPosted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.posted) > 0 {
		m := s.posted[0]
		s.posted = s.posted[1:]
		s.mu.Unlock()
		s.Try(m)
		s.mu.Lock()
	}
	s.posted, s.posting = nil, false
}
