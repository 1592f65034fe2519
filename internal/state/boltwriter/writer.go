// Package boltwriter writes a new bbolt database from keys that are already sorted.
//
// bbolt itself needs a file that it can map into memory, so the keys of an encrypted backup would reach the disk as
// plain text. This package writes each page once, to any io.WriterAt.
package boltwriter

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
)

// The format of bbolt's pages (internal/common in go.etcd.io/bbolt).
const (
	headerSize  = 16
	elementSize = 16
	metaPages   = 2

	branchPage, leafPage, metaPage = 1, 2, 4
	bucketFlag                     = 1 // of a leaf element

	magic, version = 0xED0CDAED, 2
	noFreelist     = ^uint64(0) // as in etcd's databases

	// minElements is what bbolt expects of a branch page when it rebalances the tree.
	minElements = 2
	maxElements = 0xFFFE
)

var byteOrder = binary.NativeEndian

// Writer writes one database.
type Writer struct {
	file     io.WriterAt
	pageSize int
	pages    *bufio.Writer // keeps the first error until Close
	next     uint64        // the ID of the next page
	buckets  []child
}

// child is an element of a branch page, or the root page of a bucket with its name.
type child struct {
	key  []byte
	page uint64
}

// New begins a database at the start of a file.
func New(file io.WriterAt, pageSize int) *Writer {
	pages := bufio.NewWriterSize(io.NewOffsetWriter(file, int64(metaPages*pageSize)), 1<<20)
	return &Writer{file: file, pageSize: pageSize, pages: pages, next: metaPages}
}

// Put adds a key to a bucket. It fails unless the keys are ascending.
type Put func(key, value []byte) error

// AddBucket writes a top level bucket with the keys that fill puts.
func (w *Writer) AddBucket(name string, fill func(Put) error) error {
	var leaf node
	var leaves []child
	var previous []byte
	err := fill(func(key, value []byte) error {
		if bytes.Compare(key, previous) <= 0 {
			return fmt.Errorf("the keys of the bucket %q are not in order", name)
		}
		previous = append(previous[:0], key...)

		if w.isFullFor(&leaf, len(key)+len(value)) {
			leaves = append(leaves, w.flush(&leaf, leafPage))
		}
		leaf.add(key, value, 0)
		return nil
	})
	if err != nil {
		return err
	}

	level := append(leaves, w.flush(&leaf, leafPage))
	for len(level) > 1 {
		level = w.writeBranches(level)
	}

	w.buckets = append(w.buckets, child{[]byte(name), level[0].page})
	return nil
}

// writeBranches writes the next level of the tree, and returns its pages.
func (w *Writer) writeBranches(children []child) (parents []child) {
	var branch node
	for i, c := range children {
		if leavesEnough := len(children)-i >= minElements; leavesEnough && w.isFullFor(&branch, len(c.key)) {
			parents = append(parents, w.flush(&branch, branchPage))
		}
		branch.add(c.key, nil, c.page)
	}
	return append(parents, w.flush(&branch, branchPage))
}

// Close writes the list of the buckets and the meta pages, and returns the size of the database.
func (w *Writer) Close() (size int64, err error) {
	slices.SortFunc(w.buckets, func(a, b child) int { return bytes.Compare(a.key, b.key) })
	var list node
	for _, b := range w.buckets {
		const sequence = 0 // etcd does not use it
		list.add(b.key, byteOrder.AppendUint64(byteOrder.AppendUint64(nil, b.page), sequence), bucketFlag)
	}

	root := w.flush(&list, leafPage)
	if err := w.pages.Flush(); err != nil {
		return 0, err
	}

	_, err = w.file.WriteAt(slices.Concat(w.meta(0, root.page), w.meta(1, root.page)), 0)
	return int64(w.next) * int64(w.pageSize), err
}

func (w *Writer) meta(id, root uint64) []byte {
	var m []byte
	for _, field := range []uint32{magic, version, uint32(w.pageSize), 0} {
		m = byteOrder.AppendUint32(m, field)
	}
	transaction := id
	for _, field := range []uint64{root, 0, noFreelist, w.next, transaction} {
		m = byteOrder.AppendUint64(m, field)
	}

	checksum := fnv.New64a()
	checksum.Write(m)
	page := byteOrder.AppendUint64(append(appendHeader(nil, id, metaPage, 0, 1), m...), checksum.Sum64())
	return append(page, make([]byte, w.pageSize-len(page))...)
}

func appendHeader(b []byte, id uint64, kind uint16, elements, pages int) []byte {
	b = byteOrder.AppendUint64(b, id)
	b = byteOrder.AppendUint16(b, kind)
	b = byteOrder.AppendUint16(b, uint16(elements))
	return byteOrder.AppendUint32(b, uint32(pages-1))
}

// node is a page that is being filled. It may overflow into further pages.
type node struct {
	elements []element
	data     []byte // the keys and values
}

type element struct {
	offset, keySize, valueSize int
	detail                     uint64 // the child of a branch element, or the flags of a leaf element
}

func (n *node) add(key, value []byte, detail uint64) {
	n.elements = append(n.elements, element{len(n.data), len(key), len(value), detail})
	n.data = append(append(n.data, key...), value...)
}

func (n *node) size() int { return headerSize + len(n.elements)*elementSize + len(n.data) }

func (w *Writer) pagesFor(size int) int { return (size + w.pageSize - 1) / w.pageSize }

// isFullFor reports whether another element of this size belongs in the next node.
func (w *Writer) isFullFor(n *node, size int) bool {
	needsAnotherPage := w.pagesFor(n.size()+elementSize+size) > w.pagesFor(n.size())
	return (len(n.elements) >= minElements && needsAnotherPage) || len(n.elements) == maxElements
}

// flush writes a node, empties it, and returns the element for its parent.
func (w *Writer) flush(n *node, kind uint16) child {
	pages := w.pagesFor(n.size())
	b := appendHeader(w.pages.AvailableBuffer(), w.next, kind, len(n.elements), pages)
	for i, e := range n.elements {
		position := uint32((len(n.elements)-i)*elementSize + e.offset) // from the element to its key
		if kind == branchPage {
			b = byteOrder.AppendUint32(byteOrder.AppendUint32(b, position), uint32(e.keySize))
			b = byteOrder.AppendUint64(b, e.detail)
			continue
		}
		for _, field := range []uint32{uint32(e.detail), position, uint32(e.keySize), uint32(e.valueSize)} {
			b = byteOrder.AppendUint32(b, field)
		}
	}

	b = append(b, n.data...)
	w.pages.Write(append(b, make([]byte, pages*w.pageSize-len(b))...))

	written := child{page: w.next}
	if len(n.elements) > 0 {
		written.key = bytes.Clone(n.data[:n.elements[0].keySize])
	}

	w.next += uint64(pages)
	n.elements, n.data = n.elements[:0], n.data[:0]
	return written
}
