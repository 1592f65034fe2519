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

	"github.com/sttts/elastic-etcd/internal/util/background"
)

// A segment is a sequence of pieces, each of which is compressed and encrypted on its own. So a host that has only the
// public key can append to it.
const (
	lengthSize = 4 // precedes each piece
	// MaxSegmentSize limits what a reader keeps in memory.
	MaxSegmentSize = 2 * MaxPieceSize

	// These limit the time that a forged segment can cost. A stored segment may have any unpacked size, so they allow
	// for the import of the largest database that etcd recommends, if that compresses to nearly nothing.
	maxUnpackedSize = 8 << 30
	maxPieces       = 20_000 // each counts once for each of its recipients
	// usualPieces keeps the writer below both. No piece that it writes comes near MaxPieceSize.
	usualPieces = 150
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

// HasRoom reports whether another piece keeps a segment within the limits of its readers.
func HasRoom(segment []byte) bool {
	pieces, err := split(segment)
	return err == nil && len(pieces) < usualPieces
}

// split returns the pieces of a segment as they are stored.
func split(segment []byte) (pieces [][]byte, err error) {
	var count int
	for len(segment) > 0 {
		if len(segment) < lengthSize || int64(binary.BigEndian.Uint32(segment)) > int64(len(segment)-lengthSize) {
			return nil, errors.New("its last piece is truncated")
		}
		stored := segment[lengthSize:][:binary.BigEndian.Uint32(segment)]
		segment = segment[lengthSize+len(stored):]

		count += max(1, countRecipients(stored))
		if count > maxPieces {
			return nil, fmt.Errorf("it has more than %d pieces or recipients", maxPieces)
		}
		pieces = append(pieces, stored)
	}
	return pieces, nil
}

func isEncrypted(stored []byte) bool { return bytes.HasPrefix(stored, []byte("age-encryption.org/")) }

func countRecipients(stored []byte) int {
	if !isEncrypted(stored) {
		return 0
	}
	header, _, _ := bytes.Cut(stored, []byte("\n---"))
	return bytes.Count(header, []byte("\n->"))
}

// decryptAll returns the compressed pieces of a segment, unless they would be too large once they are unpacked.
func decryptAll(segment []byte, identities []age.Identity) ([][]byte, error) {
	pieces, err := split(segment)
	var total uint64
	for i, stored := range pieces {
		if pieces[i], err = decrypt(stored, identities); err != nil {
			return nil, fmt.Errorf("a piece of it cannot be decrypted: %w", err)
		}

		total += statedSize(pieces[i])
		if total > maxUnpackedSize {
			return nil, fmt.Errorf("it has more than %d GiB when it is unpacked", maxUnpackedSize>>30)
		}
	}
	return pieces, err
}

// statedSize returns the most that a compressed piece may unpack to. zstd omits the size of a very small one.
func statedSize(compressed []byte) uint64 {
	var header zstd.Header
	_ = header.Decode(compressed) // the decompression reports that
	return min(max(header.FrameContentSize, 1<<10), MaxPieceSize)
}

// eachPiece calls do for the result of decryptAll, which may be forged. A piece is valid only during that call.
func (r *Reader) eachPiece(pieces [][]byte, do func(Piece) error) error {
	var reached int64
	for _, compressed := range pieces {
		plain, err := decompressor().DecodeAll(compressed, r.buffer[:0])
		if err != nil {
			return Fault{fmt.Errorf("a piece of it cannot be decompressed: %w", err)}
		}
		r.buffer = plain
		if uint64(len(plain)) > statedSize(compressed) {
			return Fault{errors.New("a piece of it is larger than its header states")}
		}

		p, err := decode(plain)
		if err != nil {
			return Fault{err}
		}
		if p.After < reached || len(p.Rows) == 0 {
			return Fault{fmt.Errorf("its piece after revision %d is repeated or empty", p.After)}
		}

		reached = p.Revision
		if err := do(p); err != nil {
			return err
		}
	}

	return nil
}

// ErrEncrypted means that a segment needs a private key.
var ErrEncrypted = errors.New("no private key was given")

func decrypt(stored []byte, identities []age.Identity) ([]byte, error) {
	switch {
	case !isEncrypted(stored):
		return stored, nil
	case len(identities) == 0:
		return nil, ErrEncrypted
	}

	plain, err := age.Decrypt(bytes.NewReader(stored), identities...)
	if err != nil {
		return nil, err
	}

	buffer := bytes.NewBuffer(make([]byte, 0, len(stored)+bytes.MinRead))
	_, err = buffer.ReadFrom(plain)
	return buffer.Bytes(), err
}

// Fault is an error of a segment, as opposed to one of the snapshot or of the disk.
type Fault struct{ error }

func (f Fault) Unwrap() error { return f.error }

var errOtherHistory = errors.New("it continues another history")

// Reader passes on the changes of successive segments. It never skips a revision, and never continues another history.
type Reader struct {
	Identities []age.Identity
	At         int64 // the last revision that it has read
	Until      int64
	Hash       *Hash // of the revision At, or nil if that is unknown

	isRepeated bool // another reader has compared the hashes of the same bytes
	buffer     []byte
}

// Segments are successive segments.
type Segments struct {
	Count int
	Load  func(i int) ([]byte, error) // is called concurrently
}

// SegmentError says which of the Segments was being read.
type SegmentError struct {
	error
	Index int
}

func (e SegmentError) Unwrap() error { return e.error }

// readAhead hides the latency of a bucket, and lets other cores decrypt.
const readAhead = 8

// Read calls do for each piece, without the rows that lie outside of At and Until. Its error is a SegmentError.
func (r *Reader) Read(all Segments, do func(Piece) error) error {
	type decrypted struct {
		pieces [][]byte
		err    error
	}
	load := func(i int) (d decrypted) {
		segment, err := all.Load(i)
		if err != nil {
			return decrypted{err: err}
		}
		if d.pieces, err = decryptAll(segment, r.Identities); err != nil {
			d.err = Fault{err}
		}
		return d
	}

	for i, next := range background.InOrder(all.Count, readAhead, load) {
		if next.err == nil {
			next.err = r.readPieces(next.pieces, do)
		}
		if next.err != nil {
			return SegmentError{next.err, i}
		}
	}

	if r.At < r.Until {
		return SegmentError{Fault{fmt.Errorf("it ends at revision %d instead of %d", r.At, r.Until)}, all.Count - 1}
	}
	return nil
}

func (r *Reader) readPieces(pieces [][]byte, do func(Piece) error) error {
	err := r.eachPiece(pieces, func(p Piece) error {
		switch {
		case r.At >= r.Until:
			return errEnough
		case p.Revision <= r.At:
			// The segment begins before the snapshot, or overlaps another, as after a second writer has taken over.
			return nil
		case p.After > r.At:
			return Fault{fmt.Errorf("it lacks the revisions %d to %d", r.At+1, p.After)}
		case r.Hash != nil && p.HashAt(r.At) != *r.Hash:
			return Fault{fmt.Errorf("%w of revision %d", errOtherHistory, r.At)}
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
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}
