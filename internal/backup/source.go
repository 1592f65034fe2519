package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/progress"
	"github.com/sttts/elastic-etcd/snapshot"
)

// stdinPath is the path that means standard input.
const stdinPath = "-"

// Source is a snapshot to read, plain or encrypted.
type Source struct {
	Path       string // a file, a directory for the newest snapshot in it, or "-" for Stdin
	Stdin      *os.File
	Identities []age.Identity
	TempDir    string // for copies, which have no name there; /var/tmp if empty, as /tmp is often small
	Meter      *progress.Meter
}

// Check checks the snapshot. It writes no decrypted byte to a disk.
func (s Source) Check(ctx context.Context) (Snapshot, error) {
	in := &input{Source: s}
	defer in.close()
	return in.check(ctx)
}

// Open checks the snapshot, and returns it as a plain file, which the caller closes.
func (s Source) Open(ctx context.Context) (*os.File, Snapshot, error) {
	in := &input{Source: s}
	found, err := in.check(ctx)
	if err == nil && found.Encrypted {
		err = in.spool(ctx, whole(in.content))
	}
	if err != nil {
		in.close()
		return nil, found, err
	}
	return in.file, found, nil
}

// input is a Source that is being read.
type input struct {
	Source
	file    *os.File          // the snapshot, or a copy of it
	content *io.SectionReader // of file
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

// refuse returns the error for a fault of the file, whose text continues the file's name.
func (in *input) refuse(fault error) error {
	return exit.Refused(fmt.Errorf("%s %w", displayName(in.Path), fault))
}

func (in *input) check(ctx context.Context) (none Snapshot, err error) {
	if err := in.open(ctx); err != nil {
		return none, err
	}
	size := in.content.Size()
	if size == 0 {
		return none, in.refuse(errors.New("is not a complete snapshot: it is empty"))
	}
	if err := in.unarmor(ctx); err != nil {
		return none, err
	}
	encrypted := isEncrypted(in.content)
	if encrypted {
		if in.content, err = decrypt(in.content, in.Identities); err != nil {
			return none, in.refuse(err)
		}
	}
	found, err := checkSnapshot(in.content, in.Meter)
	switch {
	case errors.Is(err, errChanged):
		return none, in.refuse(errChanged)
	case err != nil:
		return none, in.refuse(fmt.Errorf("is not a complete snapshot: %w", err))
	}
	found.Size = size
	return describeSnapshot(in.Path, found, encrypted), nil
}

func (in *input) open(ctx context.Context) (err error) {
	if in.Path == stdinPath {
		if info, err := in.Stdin.Stat(); err != nil || info.Mode()&fs.ModeCharDevice != 0 {
			return in.refuse(errors.New("is not a pipe or a file: send the snapshot to it"))
		}
		return in.spool(ctx, in.Stdin)
	}
	if isSecret(in.Path) {
		return exit.Usagef("the argument is a secret key, and not the path of a snapshot")
	}
	if in.Path, err = snapshot.Newest(in.Path); err != nil {
		return exit.Refused(err)
	}
	if in.file, err = os.Open(in.Path); err != nil {
		return exit.Refused(err)
	}
	info, err := in.file.Stat()
	switch {
	case err != nil:
		return exit.Refused(err)
	case info.Mode()&fs.ModeNamedPipe != 0:
		return in.spool(ctx, in.file)
	case !info.Mode().IsRegular():
		return in.refuse(errors.New("is not a complete snapshot: it is not a regular file"))
	}
	in.content = io.NewSectionReader(in.file, 0, info.Size())
	return nil
}

func (in *input) unarmor(ctx context.Context) error {
	binary, armored := unarmored(in.content)
	if !armored {
		return nil
	}
	err := in.spool(ctx, binary)
	if _, invalid := errors.AsType[*armor.Error](err); invalid {
		return in.refuse(chunkFault(err, armorFault(in.content)))
	}
	return err
}

// spool replaces the file by a copy of r, because a database cannot be checked as a stream.
func (in *input) spool(ctx context.Context, r io.Reader) error {
	dir := cmp.Or(in.TempDir, "/var/tmp")
	f, err := namelessFile(dir)
	var size int64
	if err == nil {
		if size, err = copyUntilDone(ctx, f, r); err != nil {
			f.Close()
		}
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return exit.NotNow(context.Cause(ctx))
	case err != nil:
		return exit.WriteFailed(fmt.Errorf("copy %s into %s (TMPDIR names another directory): %w", displayName(in.Path), dir, err))
	}
	in.close()
	in.file, in.content = f, io.NewSectionReader(f, 0, size)
	return nil
}

// namelessFile creates a file that is gone when the process ends, in whatever way. It loses its
// name while it is empty; not every file system has O_TMPFILE.
func namelessFile(dir string) (*os.File, error) {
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

// copyUntilDone copies in a goroutine, because a context cannot interrupt a read of standard input.
func copyUntilDone(ctx context.Context, w io.Writer, r io.Reader) (int64, error) {
	var size int64
	ended := make(chan error, 1)
	go func() {
		n, err := io.Copy(w, r)
		size = n
		ended <- err
	}()
	select {
	case err := <-ended:
		return size, err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func checkSnapshot(content *io.SectionReader, meter *progress.Meter) (datadir.Snapshot, error) {
	defer meter.Start(progress.Task{What: "checking the snapshot", Size: content.Size()})()
	return datadir.ReadSnapshotAt(content, content.Size())
}
