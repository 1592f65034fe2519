package bolt

import (
	"errors"
	"fmt"
	"io"
)

// page is a branch or leaf page, including its overflow pages. bbolt keeps up to four values in a leaf,
// however large they are. So only the table of entries is held in memory, and the keys and values after it
// are read on demand.
type page struct {
	overlong  bool // it claims overflow pages beyond the end of the file. pageCount and size omit those pages
	id        uint64
	pageCount uint64 // number of pages including overflow
	size      uint64 // their total size in bytes
	b         []byte // the first bytes
	rest      io.ReaderAt
}

// span is a part of a page.
type span struct{ at, size uint64 }

// element is an entry of a page. In a branch page, child is the page that it refers to.
type element struct {
	key, value span
	child      uint64
	bucket     bool
}

// maxKey is the size of the longest key that bbolt accepts.
const maxKey = 32 << 10

var (
	errOutside     = errors.New("has an entry that ends outside the page")
	errShortBucket = errors.New("a bucket is truncated")
)

// readPage reads a page and checks what can be checked without other pages.
func (f *File) readPage(id uint64) (p page, err error) {
	if id < 2 || id >= f.limit {
		return page{}, errors.New("a page refers to a page that does not exist")
	}

	p = page{id: id, rest: io.NewSectionReader(f.r, int64(id*f.pageSize), f.size)}
	if p.b, err = p.read(span{0, f.pageSize}); err != nil {
		return page{}, err
	}

	p.pageCount = 1 + uint64(byteOrder.Uint32(p.b[12:]))
	p.overlong = p.pageCount > f.limit-id
	p.pageCount = min(p.pageCount, f.limit-id)
	p.size = p.pageCount * f.pageSize
	if byteOrder.Uint64(p.b) != id {
		return page{}, fmt.Errorf("page %d contains another page number", id)
	}

	if table := min(p.tableSize(), p.size); table > f.pageSize {
		if p.b, err = p.read(span{0, table}); err != nil {
			return page{}, err
		}
	}

	return p, p.check()
}

// read returns a part of the page.
func (p page) read(s span) ([]byte, error) {
	if s.at+s.size <= uint64(len(p.b)) {
		return p.b[s.at:][:s.size], nil
	}
	b := make([]byte, s.size)
	if _, err := p.rest.ReadAt(b, int64(s.at)); err != nil {
		return nil, fmt.Errorf("page %d: %w", p.id, err)
	}
	return b, nil
}

// key returns the key of an entry.
func (p page) key(i int) ([]byte, error) {
	s := p.element(i).key
	return p.read(span{s.at, min(s.size, maxKey)})
}

// root returns the root page of the bucket that the entry e represents, or 0 if the bucket is inline.
func (p page) root(e element) (uint64, error) {
	if e.value.size < bucketSize {
		return 0, errShortBucket
	}
	b, err := p.read(span{e.value.at, bucketSize})
	if err != nil {
		return 0, err
	}
	return byteOrder.Uint64(b), nil
}

func (p page) flags() uint16  { return byteOrder.Uint16(p.b[8:]) }
func (p page) isBranch() bool { return p.flags() == branchPage }
func (p page) count() int     { return int(byteOrder.Uint16(p.b[10:])) }

// tableSize returns the size of the header and the table of the entries.
func (p page) tableSize() uint64 { return uint64(headerSize + p.count()*elementSize) }

// check returns an error if the page type is unknown or an element ends outside the
// page.
func (p page) check() error {
	if p.flags() != branchPage && p.flags() != leafPage {
		return fmt.Errorf("page %d is neither a branch nor a leaf", p.id)
	}
	if p.tableSize() > p.size {
		return fmt.Errorf("page %d has more entries than fit into it", p.id)
	}
	for i := range p.count() {
		if e := p.element(i); e.key.at+e.key.size+e.value.size > p.size {
			return fmt.Errorf("page %d %w", p.id, errOutside)
		}
	}
	return nil
}

func (p page) element(i int) element {
	at := uint64(headerSize + i*elementSize)
	word := func(n uint64) uint64 { return uint64(byteOrder.Uint32(p.b[at+4*n:])) }
	if p.isBranch() {
		return element{key: span{at + word(0), word(1)}, child: byteOrder.Uint64(p.b[at+8:])}
	}
	key := span{at + word(1), word(2)}
	return element{key: key, value: span{key.at + key.size, word(3)}, bucket: word(0)&bucketFlag != 0}
}

// inline returns the page inside the value of a small bucket.
func inline(value []byte) (page, error) {
	if len(value) < bucketSize+headerSize {
		return page{}, errShortBucket
	}
	p := page{b: value[bucketSize:], size: uint64(len(value) - bucketSize)}
	if p.isBranch() {
		return page{}, errors.New("an inline bucket has child pages")
	}
	return p, p.check()
}
