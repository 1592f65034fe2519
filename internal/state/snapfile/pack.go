package snapfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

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
