package snapfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// stdinPath is the path that means standard input.
const stdinPath = "-"

// Source is a snapshot to read, which may be encrypted, compressed, or both.
type Source struct {
	Path       string // a file, or "-" for Stdin
	Stdin      *os.File
	Identities []age.Identity
	TempDir    string // for unlinked temporary copies; /var/tmp if empty, as /tmp is often small
	Meter      *progress.Meter

	Object *Object // if set, Path is its URL
	// Name says the time and the cluster, in the form of ParseName, if the name of the file does not.
	Name string
	// Revision is the one to which the snapshot is rewound, or 0.
	Revision int64
}

// Check checks the snapshot. It writes no decrypted byte to a disk.
func (s Source) Check(ctx context.Context) (Snapshot, error) {
	in := &input{Source: s}
	return exit.RunInterruptibly(ctx, func() (Snapshot, error) {
		defer in.close()
		return in.check(ctx)
	})
}

// Open checks the snapshot, and returns it as a plain file, which the caller closes.
func (s Source) Open(ctx context.Context) (*os.File, Snapshot, error) {
	in := &input{Source: s, wantsPlainFile: true}
	found, err := exit.RunInterruptibly(ctx, func() (Snapshot, error) {
		found, err := in.check(ctx)
		if err == nil && !in.isPlainFile() {
			err = in.spool(readerOfAll(in.content), in.content.Size())
		}
		if err != nil {
			in.close()
		}
		return found, err
	})
	if err != nil {
		return nil, found, err
	}
	return in.file, found, nil
}

// input is a Source that is being read.
type input struct {
	Source
	wantsPlainFile bool // otherwise a copy of decrypted data is encrypted again

	file    *os.File          // the snapshot, or a copy of it
	content *io.SectionReader // of file
	size    int64             // of the snapshot as it is stored
	layers  []layer           // the outermost first
	limit   int64             // how many bytes each stream may yield
	fault   error             // the first of any stream
}

func (in *input) encrypted() bool { return slices.Contains(in.layers, layerAge) }

// isPlainFile reports whether the content is read from the file without decryption.
func (in *input) isPlainFile() bool {
	below, _, _ := in.content.Outer()
	return below == in.file
}

func (in *input) close() {
	if in.file != nil {
		in.file.Close()
	}
}

// displayName is what messages call the file at a path.
func displayName(path string) string {
	if path == stdinPath {
		return "standard input"
	}
	return path
}

// refuse returns the error for a defect of the file. The text of fault continues a sentence that begins with the file's
// name.
func (in *input) refuse(fault error) error {
	return exit.Refused(fmt.Errorf("%s %w", displayName(in.Path), fault))
}

func (in *input) check(ctx context.Context) (none Snapshot, err error) {
	if err := in.open(ctx); err != nil {
		return none, err
	}
	if in.size == 0 {
		return none, in.refuse(errEmpty)
	}
	found, err := checkSnapshot(in.content, in.Meter)
	switch {
	case errors.Is(err, errChanged):
		return none, in.refuse(errChanged)
	case err != nil:
		return none, in.refuse(fmt.Errorf("is not a complete snapshot: %w", err))
	}
	name := filepath.Base(in.Path)
	if in.Object != nil {
		name = in.Object.Name
	}
	s := Describe(in.Path, cmp.Or(in.Name, name), found, in.encrypted())
	s.Size, s.Compression = in.size, string(in.compression())
	if s.Compression != "" {
		s.Size, s.CompressedSize = in.content.Size(), in.size
	}
	return s, nil
}

// open sets the content to the database of the snapshot.
func (in *input) open(ctx context.Context) (err error) {
	if in.Object != nil {
		return in.download(ctx)
	}
	if in.Path == stdinPath {
		if info, err := in.Stdin.Stat(); err != nil || info.Mode()&fs.ModeCharDevice != 0 {
			return in.refuse(errors.New("is not a pipe or a file: pipe or redirect the snapshot into the command"))
		}
		return in.spoolStream(in.Stdin)
	}
	if isSecret(in.Path) {
		return exit.Usagef("the argument is a secret key, and not the path of a snapshot")
	}
	if in.file, err = os.Open(in.Path); err != nil {
		return exit.Refused(err)
	}
	info, err := in.file.Stat()
	switch {
	case err != nil:
		return exit.Refused(err)
	case info.Mode()&fs.ModeNamedPipe != 0:
		return in.spoolStream(in.file)
	case !info.Mode().IsRegular():
		return in.refuse(errors.New("is not a complete snapshot: it is not a regular file"))
	}
	in.content = io.NewSectionReader(in.file, 0, info.Size())
	return in.unwrapFile()
}

func checkSnapshot(content *io.SectionReader, meter *progress.Meter) (datadir.Snapshot, error) {
	defer meter.Start(progress.Task{What: "checking the snapshot", Size: content.Size()})()
	return datadir.ReadSnapshotAt(content, content.Size())
}
