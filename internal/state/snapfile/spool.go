package snapfile

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// A copy leaves a tenth of the free space unused, up to maxReserve, because etcd often uses the same disk.
const maxReserve = 256 << 20

// TempDirOrDefault returns the directory for temporary copies. The default is not /tmp, which is often small.
func (s Source) TempDirOrDefault() string { return cmp.Or(s.TempDir, "/var/tmp") }

// spool replaces the file by a copy of r, because a database cannot be checked as a stream. A valid r has at least the given
// number of bytes.
func (in *input) spool(r io.Reader, least int64) error {
	return in.replaceFile(least, func(to tempFile) (int64, error) {
		return io.CopyBuffer(io.NewOffsetWriter(to, 0), struct{ io.Reader }{r}, make([]byte, bufferSize))
	})
}

// replaceFile replaces the file by a temporary one, of which fill returns the size. Unless the caller wants a plain
// file, data that was encrypted is encrypted again.
func (in *input) replaceFile(least int64, fill func(tempFile) (int64, error)) error {
	room := roomIn(in.TempDirOrDefault())
	if least > room {
		return in.errNoRoom(room)
	}

	f, err := unlinkedTempFile(in.TempDirOrDefault())
	if err != nil {
		return in.errCopy(err)
	}

	var content tempFile = f
	if in.encrypted() && !in.wantsPlainFile {
		content = newEncryptedFile(f)
	}

	size, err := fill(limitedFile{content, room})
	switch {
	case in.fault != nil:
		err = in.refuse(in.fault)
	case errors.Is(err, errNoRoom):
		err = in.errNoRoom(room)
	case err != nil:
		err = in.errCopy(err)
	}
	if err != nil {
		f.Close()
		return err
	}

	in.close()
	in.file = f
	in.content = io.NewSectionReader(content, 0, size)
	in.isCopy = true
	return nil
}

func (s Source) errNoRoom(room int64) error {
	return exit.NotNow(fmt.Errorf("a copy of %s needs more than the %s that %s can spare (set TMPDIR to use another directory)",
		displayName(s.Path), format.Bytes(room), s.TempDirOrDefault()))
}

func (s Source) errCopy(cause error) error {
	return exit.WriteFailed(fmt.Errorf("copy %s into %s (set TMPDIR to use another directory): %w",
		displayName(s.Path), s.TempDirOrDefault(), cause))
}

// tempFile is a file in which each byte is written once.
type tempFile interface {
	io.ReaderAt
	io.WriterAt
}

var errNoRoom = errors.New("the temporary file has reached its limit")

// limitedFile stays below a size.
type limitedFile struct {
	tempFile
	limit int64
}

func (f limitedFile) WriteAt(b []byte, offset int64) (int, error) {
	if offset+int64(len(b)) >= f.limit {
		return 0, errNoRoom
	}
	return f.tempFile.WriteAt(b, offset)
}

// newEncryptedFile encrypts f with a key that exists only in the memory of this process.
//
// It does not use age, which would decrypt 64 KiB for each page that is read. The copy needs no authentication, because the
// original has passed it, and because a file without a name is as hard to change as that memory.
func newEncryptedFile(f *os.File) encryptedFile {
	var key [32]byte
	rand.Read(key[:])
	block, _ := aes.NewCipher(key[:]) // the key has a valid size
	return encryptedFile{f, block}
}

// encryptedFile is encrypted in counter mode, with a key that encrypts nothing else.
type encryptedFile struct {
	file  *os.File
	block cipher.Block
}

func (e encryptedFile) keyStreamAt(offset int64) cipher.Stream {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(e.block, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	return stream
}

func (e encryptedFile) WriteAt(b []byte, offset int64) (int, error) {
	encrypted := make([]byte, len(b))
	e.keyStreamAt(offset).XORKeyStream(encrypted, b)
	return e.file.WriteAt(encrypted, offset)
}

func (e encryptedFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := e.file.ReadAt(b, offset)
	e.keyStreamAt(offset).XORKeyStream(b, b[:n])
	return n, err
}

// roomIn returns how many bytes a copy in dir is allowed to use. Some file systems, such as ramfs, report no size.
func roomIn(dir string) int64 {
	disk, err := diskspace.At(dir)
	if err != nil || !disk.HasSize {
		return math.MaxInt64
	}
	return disk.Free - min(disk.Free/10, maxReserve)
}

// unlinkedTempFile creates a file that disappears when the process exits, even if it is killed. The file is unlinked while it
// is still empty, because not every file system supports O_TMPFILE.
func unlinkedTempFile(dir string) (*os.File, error) {
	f, err := os.CreateTemp(dir, "elastic-etcd-snapshot-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
