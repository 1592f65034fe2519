package snapfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"filippo.io/age"
	"filippo.io/age/armor"
)

// The first bytes of age's binary format and of its armored format.
const (
	binaryStart = "age-encryption.org/"
	armorStart  = armor.Header
)

// The reasons why an encrypted file cannot be opened. Each text continues a sentence that begins with the file's name.
var (
	errNoIdentity    = errors.New("is encrypted: give the file with its secret key as --identity=FILE")
	errWrongIdentity = errors.New("is encrypted for another key: --identity is the wrong identity")
	errPassphrase    = errors.New("is encrypted with a passphrase: decrypt it with age --decrypt")
	errTruncated     = errors.New("is truncated: its end is missing")
	errChanged       = errors.New("is damaged: it has changed since it was encrypted")
)

// readerOfAll returns a new reader of all of r.
func readerOfAll(r *io.SectionReader) *io.SectionReader { return io.NewSectionReader(r, 0, r.Size()) }

const peekSize = 2048

// peek returns up to peekSize bytes from an offset. It ignores errors, because they recur when the file is read.
func peek(r io.ReaderAt, offset int64) []byte {
	b := make([]byte, peekSize)
	n, _ := r.ReadAt(b, max(0, offset))
	return b[:n]
}

// isEncrypted reports whether r is an age file. It also checks the second line, in case the first is damaged. A plain
// database begins with zeros.
func isEncrypted(r io.ReaderAt) bool {
	head := peek(r, 0)
	hasRecipientLine := bytes.Contains(head, []byte("\n-> ")) && head[0] != 0
	return bytes.HasPrefix(head, []byte(binaryStart)) || hasRecipientLine
}

// unarmored returns a reader of the binary format, if r is in the text format of age --armor.
func unarmored(r *io.SectionReader) (_ io.Reader, armored bool) {
	start := int64(bytes.Index(peek(r, 0), []byte(armorStart)))
	if start < 0 {
		return nil, false
	}
	return armor.NewReader(io.NewSectionReader(r, start, r.Size()-start)), true
}

// armorFault says why the text of age --armor cannot be decoded.
func armorFault(r *io.SectionReader) error {
	if bytes.Contains(peek(r, r.Size()-1024), []byte(armor.Footer)) {
		return errChanged
	}
	return errTruncated
}

// decrypt returns the content of an encrypted file, which is decrypted as it is read.
func decrypt(file *io.SectionReader, ids []age.Identity) (*io.SectionReader, error) {
	if len(ids) == 0 {
		return nil, errNoIdentity
	}
	plain, size, err := age.DecryptReaderAt(file, file.Size(), ids...)
	switch {
	case err == nil:
		return io.NewSectionReader(authenticatedReader{plain}, 0, size), nil
	case keyFault(err) != nil:
		return nil, keyFault(err)
	case isTruncated(file, ids):
		return nil, chunkFault(err, errTruncated)
	}
	return nil, chunkFault(err, errChanged)
}

// keyFault explains why no identity can decrypt a file. It returns nil for any other error from age.
func keyFault(err error) error {
	noMatch, isNoMatch := errors.AsType[*age.NoIdentityMatchError](err)
	switch {
	case !isNoMatch:
		return nil
	case slices.Contains(noMatch.StanzaTypes, "scrypt"):
		return errPassphrase
	}
	return errWrongIdentity
}

// authenticatedReader is a reader that returns errChanged for a chunk that fails its authentication.
type authenticatedReader struct{ io.ReaderAt }

func (a authenticatedReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := a.ReaderAt.ReadAt(b, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		err = chunkFault(err, errChanged)
	}
	return n, err
}

// chunkFault returns fault, unless err says that the disk has failed.
func chunkFault(err, fault error) error {
	if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
		return fmt.Errorf("cannot be read: %w", err)
	}
	return fault
}

// The sizes in a file of age (c2sp.org/age): the header is followed by a nonce, and each chunk by
// a tag.
const (
	nonceSize = 16
	chunkSize = 64 << 10
	tagSize   = 16
)

// isTruncated reports whether an encrypted snapshot is truncated. age cannot distinguish a truncated last chunk from a modified
// one. But a snapshot consists of whole pages and a hash, and its first page states the number of pages.
func isTruncated(file *io.SectionReader, ids []age.Identity) bool {
	header, err := age.ExtractHeader(readerOfAll(file))
	if err != nil {
		return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	payload := file.Size() - int64(len(header)) - nonceSize
	chunks := (payload + chunkSize + tagSize - 1) / (chunkSize + tagSize)
	database := payload - chunks*tagSize - sha256.Size
	if want, known := databaseSize(file, ids); known {
		return database < want
	}
	const smallestPage = 4096
	return database <= 0 || database%smallestPage != 0
}

// databaseSize reads the size of the database from its first page, if the first chunk is intact.
func databaseSize(file *io.SectionReader, ids []age.Identity) (size int64, known bool) {
	var meta struct { // of bbolt
		_        [24]byte
		PageSize uint32
		_        [28]byte
		Pages    int64
	}
	plain, err := age.Decrypt(readerOfAll(file), ids...)
	if err == nil {
		err = binary.Read(plain, binary.LittleEndian, &meta)
	}
	if err != nil {
		return 0, false
	}
	return meta.Pages * int64(meta.PageSize), true
}
