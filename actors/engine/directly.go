package engine

// TellLive sends msg to the actor of key if it exists, and reports whether it did. The limit of the mailbox does not
// apply. If the actor leaves first, msg goes to the next actor of the key or to Miss, as with [Directory.Tell].
func (d *Directory[K]) TellLive(key K, msg any) bool {
	defer d.sys.recoverPanic("directory")
	s, hash := d.shard(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.live.get(hash, key)
	if a == nil || s.closed {
		return false
	}
	d.sys.root.Send(a.pid, msg)
	return true
}

// TellAlways is [Directory.Tell] without the limits on the mailbox and on live actors, for messages that must not be
// lost and whose number is limited elsewhere. The error is [ErrStopped] or [ErrPanic].
func (d *Directory[K]) TellAlways(key K, msg any) error { return d.tell(key, msg, unlimited) }

// TellUpTo is [Directory.Tell] with another limit on the mailbox, for messages that must leave room for others.
func (d *Directory[K]) TellUpTo(key K, msg any, mailbox int) error { return d.tell(key, msg, mailbox) }
