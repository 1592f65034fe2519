package snapfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"slices"
	"sync/atomic"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// Write writes a snapshot of size bytes to f. If there are recipients, it encrypts, and returns the key of f.
func Write(stream io.WriterTo, size int64, f io.Writer, to []age.Recipient, meter *progress.Meter) (age.Identity, error) {
	var received atomic.Int64
	defer meter.Start(progress.Task{What: "saving the snapshot", Size: size, Done: received.Load})()
	if len(to) == 0 {
		_, err := stream.WriteTo(countingWriter{f, &received})
		return nil, err
	}

	plain, key, err := encrypt(f, to)
	if err != nil {
		return nil, err
	}

	if _, err := stream.WriteTo(countingWriter{plain, &received}); err != nil {
		return nil, err
	}

	return key, plain.Close()
}

// Written is a snapshot that has been read back and checked.
type Written struct {
	datadir.Snapshot
	Plain *io.SectionReader // is decrypted as it is read
}

// CheckWritten checks the snapshot in f, which is encrypted unless key is nil.
func CheckWritten(f *os.File, key age.Identity, meter *progress.Meter) (w Written, err error) {
	info, err := f.Stat()
	if err != nil {
		return w, err
	}

	w.Plain = io.NewSectionReader(f, 0, info.Size())
	if key != nil {
		if w.Plain, err = decrypt(w.Plain, []age.Identity{key}); err != nil {
			return w, fmt.Errorf("the file %w", err)
		}
	}

	w.Snapshot, err = (&input{Meter: meter, content: w.Plain}).checkContent()
	w.Size = info.Size()
	return w, err
}

// countingWriter adds the number of bytes written to total.
type countingWriter struct {
	io.Writer
	total *atomic.Int64
}

func (c countingWriter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.total.Add(int64(n))
	return n, err
}

// encrypt returns a writer that encrypts into w, and an identity that can decrypt only this file. The identity lets a host
// without a secret key verify the exact file that it stores, without writing any plaintext to disk.
func encrypt(w io.Writer, to []age.Recipient) (io.WriteCloser, age.Identity, error) {
	first := &fileKeyRecorder{Recipient: to[0]}
	plain, err := age.Encrypt(w, append([]age.Recipient{first}, to[1:]...)...)
	return plain, age.NewInjectedFileKeyIdentity(first.fileKey), err
}

// fileKeyRecorder is a recipient that remembers the key of the file.
type fileKeyRecorder struct {
	age.Recipient
	fileKey []byte
}

// WrapWithLabels implements age.RecipientWithLabels, which age prefers to Wrap.
func (k *fileKeyRecorder) WrapWithLabels(fileKey []byte) ([]*age.Stanza, []string, error) {
	k.fileKey = slices.Clone(fileKey)
	if labelled, ok := k.Recipient.(age.RecipientWithLabels); ok {
		return labelled.WrapWithLabels(fileKey)
	}
	stanzas, err := k.Wrap(fileKey)
	return stanzas, nil, err
}

// Compressed returns a snapshot that is compressed with zstd as it is written.
func Compressed(plain io.WriterTo) io.WriterTo { return compressed{plain} }

type compressed struct{ plain io.WriterTo }

// WriteTo uses one core and the fastest level, because it runs beside etcd.
func (c compressed) WriteTo(w io.Writer) (int64, error) {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, err
	}
	n, err := c.plain.WriteTo(z)
	if err != nil {
		return n, err
	}
	return n, z.Close()
}

// Packed reads as the stored form of a snapshot, which is produced on the way, so that it needs no local disk.
type Packed struct {
	pipe         *io.PipeReader
	head         bytes.Buffer // what was read to find the header
	hash         hash.Hash
	size         int64
	headerSHA256 string
}

// Pack encrypts a snapshot, if there are recipients. The caller must close the result.
func Pack(snapshot io.WriterTo, to []age.Recipient) *Packed {
	r, w := io.Pipe()
	go func() {
		_, err := Write(snapshot, 0, w, to, nil)
		w.CloseWithError(err)
	}()
	p := &Packed{pipe: r, hash: sha256.New()}
	if len(to) > 0 {
		header, _ := age.ExtractHeader(io.TeeReader(r, &p.head)) // it fails only with the pipe, whose error Read returns
		p.headerSHA256 = Sum(header)
	}
	return p
}

func (p *Packed) Read(b []byte) (int, error) {
	var from io.Reader = p.pipe
	if p.head.Len() > 0 {
		from = &p.head
	}
	n, err := from.Read(b)
	p.hash.Write(b[:n])
	p.size += int64(n)
	return n, err
}

// Digest describes what has been read so far. The digest of the header is known from the start.
func (p *Packed) Digest() Digest {
	return Digest{Size: p.size, SHA256: hex.EncodeToString(p.hash.Sum(nil)), HeaderSHA256: p.headerSHA256}
}

// Close stops the packing.
func (p *Packed) Close() { p.pipe.Close() }
