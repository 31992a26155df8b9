package home

import "slices"

// smallMap is a map for a few keys, searched linearly: an invitation usually has one or two recipients. The zero value
// is empty.
type smallMap[K comparable, V any] []pair[K, V]

type pair[K comparable, V any] struct {
	key   K
	value V
}

// get returns the value of a key, the zero value if it has none.
func (f smallMap[K, V]) get(key K) (value V) {
	for i := range f {
		if f[i].key == key {
			return f[i].value
		}
	}
	return value
}

func (f *smallMap[K, V]) set(key K, value V) {
	for i := range *f {
		if (*f)[i].key == key {
			(*f)[i].value = value
			return
		}
	}
	*f = append(*f, pair[K, V]{key, value})
}

func (f *smallMap[K, V]) remove(key K) {
	*f = slices.DeleteFunc(*f, func(p pair[K, V]) bool { return p.key == key })
}
