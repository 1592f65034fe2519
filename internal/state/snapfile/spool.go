package snapfile

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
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
	dir := in.TempDirOrDefault()
	room := roomIn(dir)
	noRoom := exit.NotNow(fmt.Errorf("a copy of %s needs more than the %s that %s can spare (set TMPDIR to use another directory)",
		displayName(in.Path), format.Bytes(room), dir))
	if least > room {
		return noRoom
	}

	write := writePlain
	if in.encrypted() && !in.wantsPlainFile {
		write = writeEncrypted
	}

	f, err := unlinkedTempFile(dir)
	var content *io.SectionReader
	if err == nil {
		content, err = write(f, io.LimitReader(r, room))
	}

	switch {
	case in.fault != nil:
		err = in.refuse(in.fault)
	case err != nil:
		err = exit.WriteFailed(fmt.Errorf("copy %s into %s (set TMPDIR to use another directory): %w", displayName(in.Path), dir, err))
	case content.Size() == room:
		err = noRoom
	}

	if err != nil {
		f.Close()
		return err
	}

	in.close()
	in.file = f
	in.content = content
	in.isCopy = true
	return nil
}

// writePlain copies r to f, and returns the copy.
func writePlain(f *os.File, r io.Reader) (*io.SectionReader, error) {
	size, err := io.Copy(f, r)
	return io.NewSectionReader(f, 0, size), err
}

// writeEncrypted is like writePlain, but encrypts f with a key that exists only in the memory of this process.
//
// It does not use age, which would decrypt 64 KiB for each page that is read. The copy needs no authentication, because the
// original has passed it, and because a file without a name is as hard to change as that memory.
func writeEncrypted(f *os.File, r io.Reader) (*io.SectionReader, error) {
	var key [32]byte
	rand.Read(key[:])
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	encrypted := encryptedFile{f, block}
	size, err := io.Copy(f, cipher.StreamReader{S: encrypted.keyStreamAt(0), R: r})
	return io.NewSectionReader(encrypted, 0, size), err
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
