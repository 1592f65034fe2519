package changes

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// A segment is a sequence of pieces, each of which is compressed and encrypted on its own. So a host that has only the
// public key can append to it.
const (
	lengthSize = 4 // precedes each piece
	// MaxSegmentSize limits what a reader keeps in memory.
	MaxSegmentSize = 2 * MaxPieceSize
)

// Both work on one core, because the writer runs beside etcd. Their options are valid, so they cannot fail.
var (
	compressor = sync.OnceValue(func() *zstd.Encoder {
		z, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
		return z
	})
	decompressor = sync.OnceValue(func() *zstd.Decoder {
		z, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(MaxPieceSize))
		return z
	})
)

// Append returns the segment with another piece, which is encrypted if there are recipients.
func Append(segment []byte, p Piece, to []age.Recipient) ([]byte, error) {
	stored := compressor().EncodeAll(p.encode(), nil)
	if len(to) > 0 {
		encrypted, err := age.EncryptReader(bytes.NewReader(stored), to...)
		if err != nil {
			return nil, err
		}
		if stored, err = io.ReadAll(encrypted); err != nil {
			return nil, err
		}
	}

	return append(binary.BigEndian.AppendUint32(segment, uint32(len(stored))), stored...), nil
}

// eachPiece calls do for the pieces of a segment, which may be forged. A piece is valid only during that call.
func eachPiece(segment []byte, identities []age.Identity, do func(Piece) error) error {
	var decrypted bytes.Buffer
	var plain []byte
	for len(segment) > 0 {
		if len(segment) < lengthSize || int64(binary.BigEndian.Uint32(segment)) > int64(len(segment)-lengthSize) {
			return Fault{errors.New("its last piece is truncated")}
		}
		stored := segment[lengthSize:][:binary.BigEndian.Uint32(segment)]
		segment = segment[lengthSize+len(stored):]

		compressed, err := decrypt(stored, identities, &decrypted)
		if err != nil {
			return Fault{fmt.Errorf("a piece of it cannot be decrypted: %w", err)}
		}
		if plain, err = decompressor().DecodeAll(compressed, plain[:0]); err != nil {
			return Fault{fmt.Errorf("a piece of it cannot be decompressed: %w", err)}
		}

		p, err := decode(plain)
		if err != nil {
			return Fault{err}
		}
		if err := do(p); err != nil {
			return err
		}
	}

	return nil
}

// ErrEncrypted means that a segment needs a private key.
var ErrEncrypted = errors.New("no private key was given")

func decrypt(stored []byte, identities []age.Identity, buffer *bytes.Buffer) ([]byte, error) {
	switch {
	case !bytes.HasPrefix(stored, []byte("age-encryption.org/")):
		return stored, nil
	case len(identities) == 0:
		return nil, ErrEncrypted
	}

	plain, err := age.Decrypt(bytes.NewReader(stored), identities...)
	if err != nil {
		return nil, err
	}

	buffer.Reset()
	_, err = buffer.ReadFrom(plain)
	return buffer.Bytes(), err
}

// Fault is an error of a segment, as opposed to one of the snapshot or of the disk.
type Fault struct{ error }

func (f Fault) Unwrap() error { return f.error }

// Reader passes on the changes of successive segments. It never skips a revision, and never continues another history.
type Reader struct {
	Identities []age.Identity
	At         int64 // the last revision that it has read
	Until      int64
	Hash       *Hash // of the revision At, or nil if that is unknown

	isRepeated bool // another reader has compared the hashes of the same bytes
}

// Read calls do for each piece of a segment, without the rows that lie outside of At and Until.
func (r *Reader) Read(segment []byte, do func(Piece) error) error {
	return eachPiece(segment, r.Identities, func(p Piece) error {
		switch {
		case p.Revision <= r.At || r.At >= r.Until:
			return nil
		case p.After > r.At:
			return Fault{fmt.Errorf("it lacks the revisions %d to %d", r.At+1, p.After)}
		case r.Hash != nil && p.HashAt(r.At) != *r.Hash:
			return Fault{fmt.Errorf("it continues another history of revision %d", r.At)}
		}

		end := min(p.Revision, r.Until)
		if !r.isRepeated {
			r.Hash = new(p.HashAt(end))
		}
		for p.Rows[0].Revision <= r.At {
			p.Rows = p.Rows[1:]
		}
		for p.Rows[len(p.Rows)-1].Revision > end {
			p.Rows = p.Rows[:len(p.Rows)-1]
		}

		r.At = end
		return do(p)
	})
}
