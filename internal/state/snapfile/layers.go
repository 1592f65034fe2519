package snapfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// A layer is a format in which a database is wrapped. Layers are recognized by content, and can be stacked in any order.
type layer string

const (
	noLayer    layer = ""
	layerAge   layer = "age"
	layerArmor layer = "age --armor"
	layerGzip  layer = "gzip"
	layerZstd  layer = "zstd"
	layerZip   layer = "zip"
	// These are only named in an error.
	layerXz    layer = "xz"
	layerBzip2 layer = "bzip2"
	layerLz4   layer = "lz4"
	layer7z    layer = "7z"
	layerTar   layer = "tar"
)

var signatures = []struct {
	layer  layer
	offset int
	magic  string
}{
	{layerGzip, 0, "\x1f\x8b"},
	{layerZstd, 0, "\x28\xb5\x2f\xfd"},
	{layerZstd, 1, "\x2a\x4d\x18"}, // a skippable frame, with which pzstd begins
	{layerZip, 0, "PK\x03\x04"},
	{layerZip, 0, "PK\x05\x06"}, // without any file
	{layerXz, 0, "\xfd7zXZ\x00"},
	{layerBzip2, 0, "BZh"},
	{layerLz4, 0, "\x04\x22\x4d\x18"},
	{layer7z, 0, "7z\xbc\xaf\x27\x1c"},
	{layerTar, 257, "ustar\x00"},
	{layerTar, 257, "ustar  \x00"},
}

// layerOf returns the outermost layer of the data that begins with head. The tests for age come last, because they also
// match an archive that stores an encrypted file.
func layerOf(head []byte) layer {
	for _, s := range signatures {
		if len(head) > s.offset && bytes.HasPrefix(head[s.offset:], []byte(s.magic)) {
			return s.layer
		}
	}
	switch {
	case bytes.Contains(head, []byte(armorStart)):
		return layerArmor
	case isEncrypted(head):
		return layerAge
	}
	return noLayer
}

// beginsAsDatabase reports whether head begins with the ID of bbolt's first page.
func beginsAsDatabase(head []byte) bool { return bytes.HasPrefix(head, make([]byte, 8)) }

const (
	// peekSize is enough to recognize a layer.
	peekSize = 2048
	// bufferSize is enough for both meta pages of a database, and for the first chunk of age.
	bufferSize = 256 << 10
	// headSize is enough for the longest age header and the first database pages after it.
	headSize = 4 << 20
	// unusedPages is how many bytes a copy of member/snap/db may have beyond its pages in use. bbolt grows a file by 16
	// MiB at a time.
	unusedPages = 32 << 20
)

// The reasons why a stream is not read to its end. Each text continues a sentence that begins with the stream's name.
var (
	errEmpty      = errors.New("is not a complete snapshot: it is empty")
	errNoSnapshot = errors.New("is not a snapshot: it contains no etcd database")
	errNoDatabase = errors.New("is not a snapshot: its first pages are not those of a database")
	errTooLong    = errors.New("is not a snapshot: it is much longer than any database in it")
)

// stream is one reader in the stack of layers. Its Reader is buffered, so that the next layer can be recognized.
type stream struct {
	*bufio.Reader
	source *boundedReader
}

// newStream adds r to the stack. explain turns an error of r into a fault of the snapshot.
func (in *input) newStream(r io.Reader, explain func(error) error) stream {
	source := &boundedReader{in: in, r: r, explain: explain}
	return stream{bufio.NewReaderSize(source, bufferSize), source}
}

// head returns up to n bytes without consuming them. An error is kept in input.fault.
func (s stream) head(n int) []byte {
	b, _ := s.Peek(n)
	return b
}

func (s stream) atEnd() bool { return len(s.head(1)) == 0 }

// boundedReader enforces input.limit, and records the first error of the stack. That is the error of the layer that is at
// fault, which the layers above it would report as their own.
type boundedReader struct {
	in      *input
	r       io.Reader
	explain func(error) error
	count   int64
	err     error
}

func (b *boundedReader) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	n, b.err = b.r.Read(p)
	b.count += int64(n)
	switch {
	case b.count > b.in.limit:
		b.err = b.in.fail(errTooLong)
	case b.err != nil && b.err != io.EOF: //nolint:errorlint // a wrapped EOF is a truncated layer
		b.err = b.in.fail(b.explain(b.err))
	}
	return n, b.err
}

// fail records a fault, unless there is an earlier one, and returns the error for the first.
func (in *input) fail(fault error) error {
	in.fault = cmp.Or(in.fault, fault)
	return in.refuse(in.fault)
}

func unreadable(err error) error { return fmt.Errorf("cannot be read: %w", err) }

// spoolStream copies the database in r into a temporary file. The stream may be invalid or endless.
func (in *input) spoolStream(r io.Reader) error {
	s := in.newStream(r, unreadable)
	err := in.unwrap(s)
	in.size = s.source.count
	return err
}

// unwrap stacks a reader for each layer of s, and copies the database that remains.
func (in *input) unwrap(s stream) (err error) {
	in.limit = headSize
	for {
		outer := layerOf(s.head(peekSize))
		if outer == noLayer {
			return in.spoolDatabase(s)
		}
		if s, err = in.openLayer(outer, s); err != nil {
			return err
		}
	}
}

func (in *input) openLayer(l layer, s stream) (_ stream, err error) {
	if slices.Contains(in.layers, l) { // an archive can contain itself
		return stream{}, in.fail(fmt.Errorf("was packed with %s twice: unpack it first", l))
	}

	in.layers = append(in.layers, l)
	switch l {
	case layerAge:
		return in.openAge(s)
	case layerArmor:
		return in.openArmor(s), nil
	case layerGzip:
		return in.openGzip(s)
	case layerZstd:
		return in.openZstd(s)
	case layerZip:
		return in.spoolZip(s)
	case layerTar, layer7z:
		return stream{}, in.fail(fmt.Errorf("is a %s archive: extract the snapshot from it first", l))
	}

	return stream{}, in.fail(fmt.Errorf("is compressed with %s, and only gzip, zstd and zip can be read: unpack it first, with %[1]s --decompress", l))
}

// spoolDatabase limits the copy by the size that a database states in its first pages.
func (in *input) spoolDatabase(s stream) error {
	switch {
	case s.atEnd():
		return in.fail(errEmpty)
	case !beginsAsDatabase(s.head(peekSize)):
		return in.fail(errNoSnapshot)
	}

	head := s.head(bufferSize)
	if len(head) < bufferSize { // the check of the whole file names its faults
		return in.spool(s, 0)
	}

	size, err := bolt.UsedByHead(head)
	switch {
	case err != nil:
		return in.fail(errNoDatabase)
	case in.compression() != noLayer && size > maxUnpacked:
		return in.fail(fmt.Errorf("would unpack to %s, and the limit is %d GiB: unpack it first", format.Bytes(size), maxUnpacked>>30))
	}

	in.limit = limitOfStream(size)
	if size <= maxInMemory && !in.wantsPlainFile {
		return in.spoolSmall(s, size)
	}
	return in.spool(s, size)
}

// limitOfStream allows for age's armor, which adds over a third to a database.
func limitOfStream(database int64) int64 { return database + database/2 + unusedPages }

// unwrapFile replaces the content of a file by the database in it. A file that is plain or only encrypted needs no copy.
func (in *input) unwrapFile() (err error) {
	in.size = in.content.Size()
	if layerOf(peek(in.content, peekSize)) == layerAge {
		in.layers = append(in.layers, layerAge)
		if in.content, err = decrypt(in.content, in.Identities); err != nil {
			return in.refuse(err)
		}
	}

	outer := layerOf(peek(in.content, peekSize))
	if outer == noLayer {
		return nil
	}
	defer in.Meter.Start(progress.Task{What: "unpacking the snapshot", Size: in.size})()

	if outer != layerZip {
		return in.unwrap(in.newStream(readerOfAll(in.content), func(err error) error { return fileFault(err, unreadable(err)) }))
	}

	in.layers = append(in.layers, layerZip)
	entry, err := in.openZip()
	if err != nil {
		return err
	}

	return in.unwrap(entry)
}
