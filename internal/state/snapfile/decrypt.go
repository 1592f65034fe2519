package snapfile

import (
	"bufio"
	"bytes"
	"cmp"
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
	ErrNoIdentity    = errors.New("is encrypted: give the file with its private key as --identity=FILE")
	errWrongIdentity = errors.New("is encrypted for another key: --identity is the wrong identity")
	errPassphrase    = errors.New("is encrypted with a passphrase: decrypt it with age --decrypt")
	errTruncated     = errors.New("is truncated: its end is missing")
	errChanged       = errors.New("is damaged: it has changed since it was encrypted")
	errBadEnd        = fmt.Errorf("%w or damaged", errTruncated)
)

// LacksKey reports whether a file could be read with another --identity.
func LacksKey(err error) bool {
	return errors.Is(err, ErrNoIdentity) || errors.Is(err, errWrongIdentity)
}

// readerOfAll returns a new reader of all of r.
func readerOfAll(r *io.SectionReader) *io.SectionReader { return io.NewSectionReader(r, 0, r.Size()) }

// peek returns up to size bytes from the start of r. It ignores errors, because they recur when the file is read.
func peek(r io.ReaderAt, size int) []byte {
	b := make([]byte, size)
	n, _ := r.ReadAt(b, 0)
	return b[:n]
}

// isEncrypted reports whether head begins an age file. It also checks the second line, in case the first is damaged. A plain
// database begins with zeros.
func isEncrypted(head []byte) bool {
	hasRecipientLine := bytes.Contains(head, []byte("\n-> ")) && head[0] != 0
	return bytes.HasPrefix(head, []byte(binaryStart)) || hasRecipientLine
}

// openArmor decodes the text format of age --armor.
func (in *input) openArmor(s stream) stream {
	_, _ = s.Discard(bytes.Index(s.head(peekSize), []byte(armorStart))) // these bytes are in the buffer
	return in.newStream(armor.NewReader(&lineReader{r: s.Reader}), func(error) error {
		if s.atEnd() {
			return errTruncated
		}
		return errChanged
	})
}

// lineReader fails at a line that does not fit into the buffer of r, because package armor would keep all of it in memory.
type lineReader struct {
	r    *bufio.Reader
	line []byte
}

func (l *lineReader) Read(p []byte) (n int, err error) {
	if len(l.line) == 0 {
		l.line, err = l.r.ReadSlice('\n')
	}
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return 0, errChanged
	case len(l.line) == 0:
		return 0, err
	}
	n = copy(p, l.line)
	l.line = l.line[n:]
	return n, nil
}

// openAge is like decrypt, for a stream.
func (in *input) openAge(s stream) (_ stream, err error) {
	if len(in.Identities) == 0 {
		return stream{}, in.fail(ErrNoIdentity)
	}

	head := bytes.Clone(s.head(bufferSize))
	explain := func(error) error {
		if s.atEnd() {
			return endFault(head, s.source.count, in.Identities)
		}
		return errChanged
	}

	plain, err := age.Decrypt(s.Reader, in.Identities...)
	if err != nil {
		return stream{}, in.fail(cmp.Or(keyFault(err), explain(err)))
	}

	return in.newStream(plain, explain), nil
}

// decrypt returns the content of an encrypted file, which is decrypted as it is read.
func decrypt(file *io.SectionReader, ids []age.Identity) (*io.SectionReader, error) {
	if len(ids) == 0 {
		return nil, ErrNoIdentity
	}
	plain, size, err := age.DecryptReaderAt(file, file.Size(), ids...)
	switch {
	case err == nil:
		return io.NewSectionReader(authenticatedReader{plain}, 0, size), nil
	case keyFault(err) != nil:
		return nil, keyFault(err)
	}
	return nil, fileFault(err, endFault(peek(file, bufferSize), file.Size(), ids))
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
		err = fileFault(err, errChanged)
	}
	return n, err
}

// fileFault returns fault, unless err says that the disk has failed, or the decryption of the file.
func fileFault(err, fault error) error {
	if ofDisk, failed := errors.AsType[*fs.PathError](err); failed {
		return unreadable(ofDisk)
	}
	if errors.Is(err, errChanged) {
		return errChanged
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

// endFault says why the end of a file of this size cannot be decrypted. age cannot distinguish a truncated last chunk from a
// modified one. But a snapshot that is not compressed consists of whole pages and a hash, and its first page states their number.
func endFault(head []byte, size int64, ids []age.Identity) error {
	header, err := age.ExtractHeader(bytes.NewReader(head))
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errTruncated
	case err != nil:
		return errChanged
	}

	payload := size - int64(len(header)) - nonceSize
	chunks := (payload + chunkSize + tagSize - 1) / (chunkSize + tagSize)
	database := payload - chunks*tagSize - sha256.Size
	const smallestPage = 4096
	hasWholePages := database > 0 && database%smallestPage == 0
	meta, err := decryptMeta(head, ids)
	switch {
	case err != nil && (hasWholePages || chunks > 1):
		return errChanged
	case err != nil, meta.PageID != 0: // it may be compressed
		return errBadEnd
	case database < meta.Pages*int64(meta.PageSize):
		return errTruncated
	}

	return errChanged
}

// metaPage is the start of a bbolt database.
type metaPage struct {
	PageID   uint64
	_        [16]byte
	PageSize uint32
	_        [28]byte
	Pages    int64
}

// decryptMeta succeeds if the first chunk is intact.
func decryptMeta(head []byte, ids []age.Identity) (meta metaPage, err error) {
	plain, err := age.Decrypt(bytes.NewReader(head), ids...)
	if err == nil {
		err = binary.Read(plain, binary.LittleEndian, &meta)
	}
	return meta, err
}
