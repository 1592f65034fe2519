package bolt

import (
	"bytes"
	"fmt"
)

// maxNested limits nested buckets. etcd has none.
const maxNested = 2

// Check reads the keys of all pages, and stops with ErrTooMuch after budget bytes of pages. It returns an
// error where bbolt would panic when it opens the file for writing: invalid pages, pages with two parents,
// and keys out of order. If the file contains the freelist, bbolt checks nothing, and neither does Check.
func (f *File) Check(budget int64) error {
	if f.freelist != noFreelist {
		return nil
	}
	return f.CheckAll(budget)
}

// CheckAll is like Check, but checks the pages even if the file contains the freelist.
func (f *File) CheckAll(budget int64) error {
	w := f.walker(budget)
	err := w.check(f.root, 0)
	if err == nil && w.overlong {
		return ErrOverlong
	}
	return err
}

// check checks a bucket and the buckets in it.
func (w *walker) check(root uint64, nested int) error {
	if nested > maxNested {
		return fmt.Errorf("a bucket at level %d: %w", nested, ErrTooMuch)
	}
	_, err := w.checkOrder(root, 0, nested, nil, nil)
	return err
}

// checkOrder checks that the keys below a page ascend from min and stay below max. nil
// means no bound. It returns the last key.
func (w *walker) checkOrder(id uint64, depth, nested int, min, max []byte) ([]byte, error) {
	p, err := w.page(id, depth)
	if err != nil {
		return nil, err
	}
	last := min
	for i := range p.count() {
		key, err := p.key(i)
		if err != nil {
			return nil, err
		}
		c := bytes.Compare(last, key)
		repeated := c == 0 && i > 0
		notAscending := c > 0 || repeated
		tooLow := last != nil && notAscending
		tooHigh := max != nil && bytes.Compare(key, max) >= 0
		if tooLow || tooHigh {
			return nil, fmt.Errorf("the keys of page %d are out of order", id)
		}
		if last, err = w.checkChild(p, i, depth, nested, key, max); err != nil {
			return nil, err
		}
	}
	return last, nil
}

// checkChild checks the page or bucket below entry i of p, whose key is given. It returns the last key that
// belongs to this entry.
func (w *walker) checkChild(p page, i, depth, nested int, key, max []byte) (last []byte, err error) {
	e := p.element(i)
	if p.isBranch() {
		if i+1 < p.count() {
			if max, err = p.key(i + 1); err != nil {
				return nil, err
			}
		}
		return w.checkOrder(e.child, depth+1, nested, key, max)
	}
	if !e.bucket {
		return key, nil
	}
	root, err := p.root(e)
	if root == 0 || err != nil {
		return key, err // bbolt does not check inline buckets
	}
	return key, w.check(root, nested+1)
}
