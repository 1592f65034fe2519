package etcdstore

import "sync"

// cacheSize is the number of entries in each of the two generations of a cache.
const cacheSize = 1024

// cache holds the most recently stored values of keys in etcd. They may be stale, because another
// instance of the service may have changed them. The zero value is ready to use.
type cache[V any] struct {
	mu           sync.Mutex
	fresh, older map[string]V
}

func (r *cache[V]) get(key string) (v V, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if v, ok = r.fresh[key]; !ok {
		v, ok = r.older[key]
	}
	return v, ok
}

func (r *cache[V]) put(key string, v V) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fresh == nil || len(r.fresh) >= cacheSize {
		r.fresh, r.older = map[string]V{}, r.fresh
	}
	r.fresh[key] = v
}

func (r *cache[V]) drop(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.fresh, key)
	delete(r.older, key)
}
