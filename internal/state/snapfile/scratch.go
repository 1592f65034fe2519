package snapfile

import (
	"errors"
	"fmt"
	"os"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Scratch is an encrypted temporary file for what is read from a snapshot. Its first write creates it.
type Scratch struct {
	tempFile
	dir string
}

// Scratch returns a file that lasts until the process exits.
func (s Source) Scratch() *Scratch { return &Scratch{dir: s.TempDirOrDefault()} }

// WriteAt writes a part of the file for the first time.
func (s *Scratch) WriteAt(b []byte, offset int64) (n int, err error) {
	if s.tempFile == nil {
		var file *os.File
		if file, err = unlinkedTempFile(s.dir); err == nil {
			s.tempFile = limitedFile{newEncryptedFile(file), roomIn(s.dir)}
		}
	}
	if err == nil {
		n, err = s.tempFile.WriteAt(b, offset)
	}
	switch {
	case errors.Is(err, errNoRoom):
		return n, exit.NotNow(fmt.Errorf("to sort the keys takes more than the %s that %s can spare (set TMPDIR to use another directory)",
			format.Bytes(offset), s.dir))
	case err != nil:
		return n, exit.WriteFailed(fmt.Errorf("sort the keys in %s (set TMPDIR to use another directory): %w", s.dir, err))
	}
	return n, nil
}
