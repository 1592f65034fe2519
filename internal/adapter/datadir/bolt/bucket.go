package bolt

import "errors"

// maxBucket limits the bytes of pages and values that Each reads from a bucket. The buckets that
// elastic-etcd reads have a few kilobytes.
const maxBucket = 32 << 20

// errFound ends a walk early.
var errFound = errors.New("found")

// Each calls do for each key of a top level bucket, in order. Key and value are valid
// only during the call. A missing bucket is not an error.
func (f *File) Each(bucket string, do func(key, value []byte) error) error {
	return f.walker(maxBucket).eachIn(bucket, nil, do)
}

// Scan is like Each, for a bucket of any size.
func (f *File) Scan(bucket string, do func(key, value []byte) error) error {
	return f.ScanFrom(bucket, nil, do)
}

// ScanFrom is like Scan, and skips the keys that are less than first.
func (f *File) ScanFrom(bucket string, first []byte, do func(key, value []byte) error) error {
	return f.walker(2*f.size+maxBucket).eachIn(bucket, first, do) // the budget pays for each page, and again for its values
}

func (w *walker) eachIn(bucket string, first []byte, do func(key, value []byte) error) error {
	top, found, err := w.find(bucket)
	if !found || err != nil {
		return err
	}

	return w.each(top, 0, first, func(p page, key []byte, e element) error {
		if e.bucket || string(key) < string(first) {
			return nil
		}
		value, err := w.value(p, e)
		if err != nil {
			return err
		}
		return do(key, value)
	})
}

// Has reports whether a top level bucket exists, even if it is empty.
func (f *File) Has(bucket string) (bool, error) {
	_, found, err := f.walker(maxBucket).find(bucket)
	return found, err
}

// Buckets returns the names of the top level buckets, in order.
func (f *File) Buckets() (names []string, err error) {
	w := f.walker(maxBucket)
	root, err := w.page(f.root, 0)
	if err != nil {
		return nil, err
	}

	err = w.each(root, 0, nil, func(_ page, key []byte, e element) error {
		if e.bucket {
			names = append(names, string(key))
		}
		return nil
	})
	return names, err
}

// find returns the first page of a top level bucket.
func (w *walker) find(bucket string) (top page, found bool, err error) {
	root, err := w.page(w.f.root, 0)
	if err != nil {
		return page{}, false, err
	}

	err = w.each(root, 0, nil, func(p page, key []byte, e element) (err error) {
		if string(key) != bucket || !e.bucket {
			return nil
		}
		if top, err = w.open(p, e); err != nil {
			return err
		}
		return errFound
	})

	if errors.Is(err, errFound) {
		return top, true, nil
	}

	return page{}, false, err
}

// open returns the first page of the bucket that the entry e represents.
func (w *walker) open(p page, e element) (page, error) {
	root, err := p.root(e)
	if err != nil {
		return page{}, err
	}
	if root != 0 {
		return w.page(root, 0)
	}
	value, err := w.value(p, e)
	if err != nil {
		return page{}, err
	}
	return inline(value)
}

// LastKey returns the greatest key of a top level bucket, or nil. It reads one page of
// each level and no value, so the bucket may be of any size.
func (f *File) LastKey(bucket string) ([]byte, error) {
	w := f.walker(f.size + maxBucket)
	p, found, err := w.find(bucket)
	if !found || err != nil {
		return nil, err
	}

	for depth := 1; p.isBranch() && p.count() > 0; depth++ {
		if p, err = w.page(p.element(p.count()-1).child, depth); err != nil {
			return nil, err
		}
	}

	if p.count() == 0 {
		return nil, nil
	}

	return p.key(p.count() - 1)
}

// Get returns the value of a key, or nil.
func (f *File) Get(bucket, key string) (found []byte, err error) {
	err = f.Each(bucket, func(k, v []byte) error {
		if string(k) == key {
			found = append([]byte{}, v...)
		}
		return nil
	})
	return found, err
}
