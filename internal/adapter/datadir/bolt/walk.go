package bolt

import (
	"bytes"
	"errors"
	"fmt"
)

// ErrTooMuch is the error for a database that is too large to check completely. It may
// be intact.
var ErrTooMuch = errors.New("too large to read: this is a limit of elastic-etcd, not damage")

// ErrOverlong is the error for a database whose only fault is a page that extends beyond the end of the
// file. bbolt opens such a database, because the page overlaps no other page that is in use.
var ErrOverlong = errors.New("its last page in use extends beyond the end of the file")

// maxDepth limits the depth of a tree. With two entries per page, the largest disk holds a tree of about
// forty levels.
const maxDepth = 64

// walker reads the pages for one traversal of a tree. It limits the total number of bytes, and visits no page
// twice, so that a forged file cannot keep it busy forever.
type walker struct {
	f      *File
	budget int64             // bytes of pages that may still be visited
	seen   map[uint64]uint64 // a bit for each visited page, including overflow pages, 64 pages per map entry

	overlong bool // one of the visited pages is overlong
}

func (f *File) walker(budget int64) *walker {
	return &walker{f: f, budget: budget, seen: map[uint64]uint64{}}
}

// page reads a page. It fails if the page was visited before.
func (w *walker) page(id uint64, depth int) (page, error) {
	if depth > maxDepth {
		return page{}, fmt.Errorf("its tree has more than %d levels", maxDepth)
	}

	p, err := w.f.readPage(id)
	if err != nil {
		return page{}, err
	}

	for n := id; n < id+min(p.pageCount, uint64(max(w.budget, 0))/w.f.pageSize); n++ {
		word := w.seen[n/64]
		bit := uint64(1) << (n % 64)
		if word&bit != 0 {
			return page{}, fmt.Errorf("two pages refer to page %d", n)
		}
		w.seen[n/64] = word | bit
	}

	w.overlong = w.overlong || p.overlong
	return p, w.spend(p.size)
}

// spend takes bytes from the budget.
func (w *walker) spend(n uint64) error {
	w.budget -= int64(n)
	if w.budget < 0 {
		return ErrTooMuch
	}
	return nil
}

// value reads the value of an entry. The entries of a forged page may overlap, so each value
// counts against the budget again.
func (w *walker) value(p page, e element) ([]byte, error) {
	if e.value.size > maxBucket || w.spend(e.value.size) != nil {
		return nil, ErrTooMuch
	}
	return p.read(e.value)
}

// each calls do for all leaf entries of a page and below it, in order. It skips the pages that end before the key first.
func (w *walker) each(p page, depth int, first []byte, do func(p page, key []byte, e element) error) error {
	for i := range p.count() {
		if p.isBranch() && i+1 < p.count() {
			if next, err := p.key(i + 1); err == nil && bytes.Compare(next, first) < 0 {
				continue
			}
		}
		var err error
		if e := p.element(i); p.isBranch() {
			var child page
			if child, err = w.page(e.child, depth+1); err == nil {
				err = w.each(child, depth+1, first, do)
			}
		} else {
			var key []byte
			if key, err = p.key(i); err == nil {
				err = do(p, key, e)
			}
		}
		if err != nil {
			return err
		}
	}

	return nil
}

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
