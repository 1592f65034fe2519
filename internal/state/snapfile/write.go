package snapfile

import (
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/datadir"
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
	w.Snapshot, err = (&input{Source: Source{Meter: meter}, content: w.Plain}).checkContent()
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
