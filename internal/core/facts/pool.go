package facts

// Pool makes messages, and reuses those that were released. A nil *Pool allocates each message.
//
// A message has one receiver, which releases it when it is handled. So a machine may keep the values in a message, but
// no pointer to the message or to its Register, Registered or Sync.
type Pool struct{ registers, registereds, syncs Store }

// Store keeps values for reuse, like sync.Pool. Get returns nil if it has none.
type Store interface {
	Get() any
	Put(x any)
}

// NewPool returns an empty pool. It is safe for concurrent use if the stores are.
func NewPool(newStore func() Store) *Pool { return &Pool{newStore(), newStore(), newStore()} }

// NewRegister returns a message with a copy of r, and no other field set.
func (p *Pool) NewRegister(r *Register) *Message {
	if p != nil {
		if m, ok := p.registers.Get().(*Message); ok {
			*m.Register = *r
			return m
		}
	}
	return &Message{Register: new(*r)}
}

// NewRegistered returns a message with a copy of r, and no other field set.
func (p *Pool) NewRegistered(r *Registered) *Message {
	if p != nil {
		if m, ok := p.registereds.Get().(*Message); ok {
			*m.Registered = *r
			return m
		}
	}
	return &Message{Registered: new(*r)}
}

// NewSync returns a message with a copy of s, and no other field set.
func (p *Pool) NewSync(s *Sync) *Message {
	if p != nil {
		if m, ok := p.syncs.Get().(*Message); ok {
			*m.Sync = *s
			return m
		}
	}
	return &Message{Sync: new(*s)}
}

// Release clears a message and keeps it for reuse. The message need not come from the pool, but no other message may
// have the same Register, Registered or Sync.
func (p *Pool) Release(m *Message) {
	switch {
	case p == nil:
	case m.Register != nil:
		*m.Register = Register{}
		*m = Message{Register: m.Register}
		p.registers.Put(m)
	case m.Registered != nil:
		*m.Registered = Registered{}
		*m = Message{Registered: m.Registered}
		p.registereds.Put(m)
	case m.Sync != nil:
		*m.Sync = Sync{}
		*m = Message{Sync: m.Sync}
		p.syncs.Put(m)
	}
}
