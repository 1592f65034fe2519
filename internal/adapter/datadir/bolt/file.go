package bolt

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// A file consists of pages of equal size. The first two are meta pages. All numbers
// have the byte order of the host, as in bbolt (internal/common/page.go, meta.go).
const (
	headerSize  = 16
	elementSize = 16
	metaSize    = 64
	bucketSize  = 16

	magic   = 0xED0CDAED
	version = 2

	branchPage = 1
	leafPage   = 2

	bucketFlag = 1 // of a leaf element

	noFreelist = ^uint64(0)
)

// bbolt tries page sizes from 1 KB to 16 MB.
const (
	minPage = 1 << 10
	maxPage = 1 << 24
)

var (
	byteOrder = binary.NativeEndian

	errNoMeta    = errors.New("neither of its two meta pages is valid")
	errTruncated = errors.New("it is truncated")
)

// File is an open database.
type File struct {
	r        io.ReaderAt
	size     int64
	pageSize uint64
	root     uint64 // the page of the root bucket
	freelist uint64
	limit    uint64 // page IDs are below it (the high water mark)
	tx       uint64
}

// Open reads the meta pages of a database of size bytes.
func Open(r io.ReaderAt, size int64) (*File, error) {
	f, err := open(r, size)
	if err == nil && f.isTruncated() {
		return nil, f.truncatedError()
	}
	return f, err
}

// OpenCut is like Open, but accepts a truncated file if only free pages were lost, because bbolt does not
// notice that. To find out, it reads up to budget bytes of pages.
func OpenCut(r io.ReaderAt, size, budget int64) (*File, error) {
	f, err := open(r, size)
	if err != nil || !f.isTruncated() {
		return f, err
	}
	f.limit = uint64(size) / f.pageSize
	if err := f.CheckAll(budget); err != nil && !errors.Is(err, ErrTooMuch) {
		return nil, f.truncatedError()
	}
	return f, nil
}

func (f *File) isTruncated() bool { return f.limit > uint64(f.size)/f.pageSize }

func (f *File) truncatedError() error {
	return fmt.Errorf("%w: it has %d bytes, but more pages", errTruncated, f.size)
}

func open(r io.ReaderAt, size int64) (*File, error) {
	pageSize, err := findPageSize(r, size)
	if err != nil {
		return nil, err
	}
	f := &File{r: r, size: size, pageSize: pageSize}
	if uint64(size) < 2*pageSize {
		return nil, fmt.Errorf("%w: it has %d bytes, less than two pages", errTruncated, size)
	}
	if err := f.readMetas(); err != nil {
		return nil, err
	}
	return f, nil
}

// Tx returns the ID of the newest transaction.
func (f *File) Tx() uint64 { return f.tx }

// PageSize returns the size of a page, in bytes.
func (f *File) PageSize() int { return int(f.pageSize) }

// Used returns the size of the part of the file that contains pages, in bytes. The rest is only
// preallocated.
func (f *File) Used() int64 { return int64(f.limit * f.pageSize) }

// findPageSize reads the page size from the first meta page. If that is invalid, it
// tries all possible offsets of the second one.
func findPageSize(r io.ReaderAt, size int64) (uint64, error) {
	places := []int64{0}
	for at := int64(minPage); at <= maxPage; at *= 2 {
		places = append(places, at)
	}

	for _, at := range places {
		m, err := readMeta(r, at)
		if err != nil {
			return 0, err
		}
		if m != nil && m.fitsOffset(at) && m.saneSize() {
			return m.pageSize(), nil
		}
		if at+metaSize > size {
			break
		}
	}

	return 0, errNoMeta
}

type meta []byte

func (m meta) pageSize() uint64 { return uint64(byteOrder.Uint32(m[8:])) }
func (m meta) root() uint64     { return byteOrder.Uint64(m[16:]) }
func (m meta) freelist() uint64 { return byteOrder.Uint64(m[32:]) }
func (m meta) limit() uint64    { return byteOrder.Uint64(m[40:]) }
func (m meta) tx() uint64       { return byteOrder.Uint64(m[48:]) }

// fitsOffset reports whether a meta page with this page size can be at the offset at.
func (m meta) fitsOffset(at int64) bool { return at == 0 || uint64(at) == m.pageSize() }

func (m meta) saneSize() bool {
	n := m.pageSize()
	return n >= minPage && n <= maxPage && n&(n-1) == 0
}

func (m meta) valid() bool {
	sum := fnv.New64a()
	_, _ = sum.Write(m[:56])
	return byteOrder.Uint32(m) == magic && byteOrder.Uint32(m[4:]) == version && byteOrder.Uint64(m[56:]) == sum.Sum64()
}

// readMeta returns the meta of the page at an offset, or nil if it is invalid.
func readMeta(r io.ReaderAt, at int64) (meta, error) {
	b := make([]byte, metaSize)
	switch _, err := r.ReadAt(b, at+headerSize); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, err
	case !meta(b).valid():
		return nil, nil
	}
	return b, nil
}

// readMetas uses the newer of the valid meta pages.
func (f *File) readMetas() error {
	var best meta
	for _, at := range []int64{0, int64(f.pageSize)} {
		m, err := readMeta(f.r, at)
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		if best == nil || m.tx() > best.tx() {
			best = m
		}
	}

	if best == nil || best.pageSize() != f.pageSize {
		return errNoMeta
	}

	f.root, f.freelist, f.limit, f.tx = best.root(), best.freelist(), best.limit(), best.tx()
	return nil
}

// UsedByHead returns File.Used for a database of which only the first pages are available.
func UsedByHead(head []byte) (int64, error) {
	f, err := open(bytes.NewReader(head), int64(len(head)))
	if err != nil {
		return 0, err
	}
	const most = 1 << 60 // a forged number must not overflow
	f.limit = min(f.limit, most/f.pageSize)
	return f.Used(), nil
}
