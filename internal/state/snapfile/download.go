package snapfile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// errReplaced continues a sentence that begins with the name of a snapshot.
var errReplaced = errors.New("does not match its signed manifest: it was damaged or replaced after the upload")

var errOverwritten = errors.New("does not match its manifest: it was damaged or overwritten")

// Object is a snapshot that is read as a stream, such as one in a bucket.
type Object struct {
	Name string
	// Open starts the download. It returns an error that matches fs.ErrNotExist if there is no such object.
	Open func(context.Context) (body io.ReadCloser, size int64, err error)
	// Digest is what the download must match before it is decrypted. It is nil if there is no secret to verify it.
	Digest *Digest
}

// Digest identifies the content of an encrypted file.
type Digest struct {
	Size                 int64
	SHA256, HeaderSHA256 string
}

// Sum returns the SHA-256 of b, as a Digest has it.
func Sum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Header downloads only the age header of an Object, and compares it with its Digest. With age.DecryptHeader,
// it yields the key of this one file.
func (s Source) Header(ctx context.Context) ([]byte, error) {
	in := &input{Source: s}
	object, _, err := in.startDownload(ctx)
	if err != nil {
		return nil, err
	}
	defer object.Close()
	return in.readHeader(object)
}

// startDownload refuses an object of the wrong size before it reads a byte.
func (in *input) startDownload(ctx context.Context) (io.ReadCloser, int64, error) {
	body, size, err := in.Object.Open(ctx)
	want := in.Object.Digest
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, 0, in.refuse(errors.New("does not exist"))
	case err != nil:
		return nil, 0, exit.NotNow(err)
	case want != nil && size != want.Size:
		body.Close()
		return nil, 0, in.refuse(fmt.Errorf("has %d bytes, but its signed manifest says %d: it was truncated or replaced after the upload", size, want.Size))
	}
	return body, size, nil
}

func (in *input) readHeader(object io.Reader) ([]byte, error) {
	body := &networkReader{Reader: io.LimitReader(object, headSize)}
	header, err := age.ExtractHeader(body)
	switch {
	case body.err != nil:
		return nil, exit.NotNow(body.err)
	case err != nil || Sum(header) != in.Object.Digest.HeaderSHA256:
		return nil, in.refuse(errReplaced)
	}
	return header, nil
}

// download copies the object into a temporary file. If it has a Digest, it is verified before it is unwrapped.
func (in *input) download(ctx context.Context) error {
	object, size, err := in.startDownload(ctx)
	if err != nil {
		return err
	}
	defer object.Close()

	body := &networkReader{Reader: object}
	stopMeter := in.Meter.Start(progress.Task{What: "downloading the snapshot", Size: size, Done: body.received.Load})
	if in.Object.Digest == nil {
		err = in.spoolStream(body)
	} else {
		err = in.spoolVerified(body)
	}

	stopMeter()
	switch {
	case body.err != nil:
		return exit.NotNow(body.err)
	case err != nil || in.Object.Digest == nil:
		return err
	}

	return in.unwrapFile()
}

func (in *input) spoolVerified(body io.Reader) error {
	var head bytes.Buffer
	header, err := in.readHeader(io.TeeReader(body, &head))
	if err != nil {
		return err
	}

	if len(in.Identities) == 0 { // fail early, before gigabytes are read
		return in.refuse(ErrNoIdentity)
	}

	if _, err := age.DecryptHeader(header, in.Identities...); keyFault(err) != nil {
		return in.refuse(keyFault(err))
	}

	m := in.Object.Digest
	hash := sha256.New()
	if err := in.spool(io.TeeReader(io.LimitReader(io.MultiReader(&head, body), m.Size+1), hash), m.Size); err != nil {
		return err
	}

	if hex.EncodeToString(hash.Sum(nil)) != m.SHA256 {
		return in.refuse(errReplaced)
	}

	return nil
}

// networkReader counts bytes, and keeps the error of a broken transfer, which must not be blamed on the snapshot.
type networkReader struct {
	io.Reader
	received atomic.Int64
	err      error
}

func (r *networkReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.received.Add(int64(n))
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}
