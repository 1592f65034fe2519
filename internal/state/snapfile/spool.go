package snapfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"syscall"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const (
	// headSize is enough for the longest age header and the first database pages after it.
	headSize = 4 << 20
	// unusedPages is how many bytes a copy of member/snap/db may have beyond its pages in use. bbolt grows a file by 16
	// MiB at a time.
	unusedPages = 32 << 20
	// A copy leaves a tenth of the free space unused, up to maxReserve, because etcd often uses the same disk.
	maxReserve = 256 << 20
)

// The reasons why a stream is not read to its end. Each text continues a sentence that begins with the stream's name.
var (
	errNoSnapshot = errors.New("is not a snapshot: it is neither an etcd database nor a file encrypted with age. If it is compressed, unpack it")
	errNoDatabase = errors.New("is not a snapshot: its first pages are not those of a database")
	errTooLong    = errors.New("is not a snapshot: more data follows after the end of its database")
)

// spoolStream is like spool, for a stream of unknown length, which may be invalid or endless. The copy is limited by the
// size that a database states in its first pages.
func (in *input) spoolStream(r io.Reader) error {
	var head bytes.Buffer
	_, err := io.CopyN(&head, r, peekSize)
	if head.Len() > 0 && !beginsAsSnapshot(head.Bytes()) {
		return in.refuse(errNoSnapshot)
	}
	if err == nil {
		_, err = io.CopyN(&head, r, headSize-peekSize)
	}
	if errors.Is(err, io.EOF) { // the check of the whole file names its faults
		return in.spool(&head, 0, headSize)
	}
	if err != nil {
		return in.refuse(fmt.Errorf("cannot be read: %w", err))
	}
	size, err := statedSize(head.Bytes(), in.Identities)
	if err != nil {
		return in.refuse(err)
	}
	encoding := size / 16 // the tags of age, and the line ends of its armor
	return in.spool(io.MultiReader(&head, r), size, size+encoding+unusedPages)
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func beginsAsSnapshot(head []byte) bool {
	_, armored := unarmored(sectionOf(head))
	firstPageID := make([]byte, 8)
	return armored || isEncrypted(sectionOf(head)) || bytes.HasPrefix(head, firstPageID)
}

// statedSize returns the minimum size of the stream that begins with head.
func statedSize(head []byte, ids []age.Identity) (int64, error) {
	if binary, armored := unarmored(sectionOf(head)); armored {
		decoded := make([]byte, headSize*5/8) // less than head contains, because head ends in the middle of a line
		if _, err := io.ReadFull(binary, decoded); err != nil {
			return 0, errChanged
		}
		size, err := statedBinarySize(decoded, ids)
		return size / 3 * 4, err
	}
	return statedBinarySize(head, ids)
}

func statedBinarySize(head []byte, ids []age.Identity) (int64, error) {
	if isEncrypted(sectionOf(head)) {
		if len(ids) == 0 {
			return 0, errNoIdentity
		}
		plain, err := age.Decrypt(bytes.NewReader(head), ids...)
		head = make([]byte, 4*chunkSize)
		if err == nil {
			_, err = io.ReadFull(plain, head)
		}
		if err != nil {
			return 0, cmp.Or(keyFault(err), errChanged)
		}
	}
	size, err := bolt.UsedByHead(head)
	if err != nil {
		return 0, errNoDatabase
	}
	return size, nil
}

// spool replaces the file by a copy of r, because a database cannot be checked as a stream. The parameters least and
// most are the size limits of a valid r, in bytes.
func (in *input) spool(r io.Reader, least, most int64) error {
	dir := cmp.Or(in.TempDir, "/var/tmp")
	room := roomIn(dir)
	noRoom := exit.NotNow(fmt.Errorf("a copy of %s needs more than the %s that %s can spare (set TMPDIR to use another directory)",
		displayName(in.Path), format.Bytes(room), dir))
	if least > room {
		return noRoom
	}
	f, err := unlinkedTempFile(dir)
	var size int64
	if err == nil {
		size, err = io.Copy(f, io.LimitReader(r, min(most, room)+1))
	}
	switch {
	case err != nil:
		err = exit.WriteFailed(fmt.Errorf("copy %s into %s (set TMPDIR to use another directory): %w", displayName(in.Path), dir, err))
	case size > most:
		err = in.refuse(errTooLong)
	case size > room:
		err = noRoom
	}
	if err != nil {
		f.Close()
		return err
	}
	in.close()
	in.file, in.content = f, io.NewSectionReader(f, 0, size)
	return nil
}

// roomIn returns how many bytes a copy in dir is allowed to use. Some file systems, such as ramfs, report no size.
func roomIn(dir string) int64 {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil || s.Blocks == 0 {
		return math.MaxInt64
	}
	free := int64(min(s.Bavail*uint64(s.Bsize), math.MaxInt64))
	return free - min(free/10, maxReserve)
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
