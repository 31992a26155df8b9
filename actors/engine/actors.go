package engine

// actors holds the live actors of a shard by key. It is a hash table that chains the actors themselves. Compared with a
// map it takes a third of the memory, and does not hash the key again. The zero value is empty.
type actors[K comparable] struct {
	chains []*activation[K] // its length is a power of two; indexed by the hash bits above the shard's bits
	count  int
}

// chain returns the start of the chain for a hash.
func (t *actors[K]) chain(hash uint32) **activation[K] {
	return &t.chains[int(hash/shards)&(len(t.chains)-1)]
}

// get returns the actor of a key, or nil.
func (t *actors[K]) get(hash uint32, key K) *activation[K] {
	if len(t.chains) == 0 {
		return nil
	}
	a := *t.chain(hash)
	for a != nil && (a.hash != hash || a.key != key) {
		a = a.next
	}
	return a
}

// add adds an actor. There must be none with its key.
func (t *actors[K]) add(a *activation[K]) {
	if t.count == len(t.chains) {
		old := *t
		t.chains = make([]*activation[K], max(2*len(t.chains), 8))
		for known := range old.all {
			t.link(known)
		}
	}
	t.count++
	t.link(a)
}

func (t *actors[K]) link(a *activation[K]) {
	chain := t.chain(a.hash)
	a.next, *chain = *chain, a
}

// remove removes an actor that was added.
func (t *actors[K]) remove(a *activation[K]) {
	at := t.chain(a.hash)
	for *at != a {
		at = &(*at).next
	}
	*at, a.next = a.next, nil
	t.count--
}

// all yields each actor. The loop may remove it, or link it elsewhere.
func (t *actors[K]) all(yield func(*activation[K]) bool) {
	for _, a := range t.chains {
		for a != nil {
			next := a.next
			if !yield(a) {
				return
			}
			a = next
		}
	}
}
