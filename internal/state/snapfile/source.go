package snapfile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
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
	// Revision is the one to which the snapshot is rewound or, with Changes, rebuilt. It may be 0.
	Revision int64
	Changes  *Changes
	// Only, if set, lets a rebuild leave out the other keys, and the earlier values of these. It is for Read.
	Only func(key []byte) bool
	// State is what a manifest says about the time of that revision, if there is one.
	State format.State
	// HadAuth means that the manifests show auth as enabled at that revision.
	HadAuth bool
	// AuthRevision is that of the users in the snapshot, or 0 if no manifest has it.
	AuthRevision uint64
	// Args are the arguments with which a later command selects the same data: flags, and last a path or a URL. They
	// are nil for a stream.
	Args []string
	// DuringCheck, if set, reads the database at Revision while its hash is computed, which takes longer. It is called again
	// after a fallback, and its result counts only if the check succeeds.
	DuringCheck func(db *io.SectionReader, revision int64)
	// SHA256, if set, is what a local file must match.
	SHA256 string
	// TrustsDigest skips the check of the database if the file matches its manifest, because its hash was checked when it was
	// saved. The Snapshot then has no members and no version.
	TrustsDigest bool
	// Fallback, if set, gets the error of a failed check. It returns another snapshot, or the error to report.
	Fallback func(ctx context.Context, cause error) (Source, error)
	// Latest is set if the operator has chosen a file or a moment. It returns the latest backup of that history, if that
	// goes beyond a revision.
	Latest func(ctx context.Context, after int64) (latest Source, exists bool)

	// Continuing sets these.
	checked      *io.SectionReader
	wasEncrypted bool
}

// WithOptionsOf returns s with those fields of another Source that do not depend on the snapshot.
func (s Source) WithOptionsOf(other Source) Source {
	s.Stdin = other.Stdin
	s.Identities = other.Identities
	s.TempDir = other.TempDir
	s.Meter = other.Meter
	s.DuringCheck = other.DuringCheck
	return s
}

// Check checks the snapshot. It writes no decrypted byte to a disk.
func (s Source) Check(ctx context.Context) (Snapshot, error) {
	in := &input{Source: s}
	return exit.RunInterruptibly(ctx, func() (Snapshot, error) {
		defer in.close()
		return in.checkWithFallback(ctx)
	})
}

// Read is like Check, and passes the database to use, once. The database is not rewound, so use must read it at
// found.Revision, which can differ from s.Revision after a fallback. If ctx is cancelled, Read does not wait for use.
func (s Source) Read(ctx context.Context, use func(db *io.SectionReader, found Snapshot) error) error {
	in := &input{Source: s}
	_, err := exit.RunInterruptibly(ctx, func() (Snapshot, error) {
		defer in.close()
		found, err := in.checkWithFallback(ctx)
		if err != nil {
			return found, err
		}
		return found, use(in.content, found)
	})
	return err
}

// Open checks the snapshot, and returns it as a plain file, which the caller closes. If the Snapshot IsRewound, the file is a
// copy that still has all revisions, until the caller passes it to Rewind.
func (s Source) Open(ctx context.Context) (*os.File, Snapshot, error) {
	in := &input{Source: s, wantsPlainFile: true}
	found, err := exit.RunInterruptibly(ctx, func() (Snapshot, error) {
		found, err := in.checkWithFallback(ctx)
		wouldRewindOriginal := found.IsRewound() && !in.isCopy
		if err == nil && (wouldRewindOriginal || !in.isPlainFile()) {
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

// Rewind removes the later revisions and the hash from a file that Open has returned, and returns its new size.
func (s Source) Rewind(file *os.File, found Snapshot) (size int64, err error) {
	if size, err = keyspace.Rewind(file, found.Revision); err != nil {
		return 0, exit.WriteFailed(fmt.Errorf("rewind a copy of %s in %s: %w", displayName(found.File), s.TempDirOrDefault(), err))
	}
	return size, nil
}

// input is a Source that is being read.
type input struct {
	Source
	wantsPlainFile bool // otherwise a copy of decrypted data is encrypted again

	file    *os.File // the snapshot, or a copy of it
	memory  []byte   // takes the place of file for a small database
	isCopy  bool
	content *io.SectionReader // of either
	size    int64             // of the snapshot as it is stored
	layers  []layer           // the outermost first
	limit   int64             // how many bytes each stream may yield
	fault   error             // the first of any stream
}

func (in *input) encrypted() bool { return in.wasEncrypted || slices.Contains(in.layers, layerAge) }

// isPlainFile reports whether the content is read from the file without decryption.
func (in *input) isPlainFile() bool {
	below, _, _ := in.content.Outer()
	return below == in.file
}

func (in *input) close() {
	if in.file != nil {
		in.file.Close()
	}
	if in.memory != nil {
		releaseMemory(in.memory)
		in.memory = nil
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
	return exit.Refused(fmt.Errorf("%s %w", displayName(in.Path), defect{fault}))
}

func (in *input) checkWithFallback(ctx context.Context) (Snapshot, error) {
	for {
		found, err := in.check(ctx)
		if err == nil || in.Fallback == nil {
			return found, err
		}
		next, err := in.Fallback(ctx, err)
		if err != nil {
			return found, err
		}
		in.close()
		*in = input{Source: next.WithOptionsOf(in.Source), wantsPlainFile: in.wantsPlainFile}
	}
}

func (in *input) check(ctx context.Context) (_ Snapshot, err error) {
	if err := in.open(ctx); err != nil {
		return Snapshot{}, err
	}

	if in.size == 0 {
		return Snapshot{}, in.refuse(errEmpty)
	}

	var checksum [sha256.Size]byte
	_, checksumErr := in.content.ReadAt(checksum[:], in.content.Size()-sha256.Size)

	if in.Changes != nil {
		if err := in.checkBeforeRebuild(); err != nil {
			return Snapshot{}, err
		}
		if err := in.rebuild(ctx); err != nil {
			return Snapshot{}, err
		}
	}

	found, err := in.checkContent()
	switch {
	case errors.Is(err, errChanged):
		return Snapshot{}, in.refuse(errChanged)
	case err != nil:
		return Snapshot{}, in.refuse(fmt.Errorf("is not a complete snapshot: %w", err))
	case checksumErr != nil && checksumErr != io.EOF:
		return Snapshot{}, in.refuse(unreadable(checksumErr))
	}

	return in.describe(found, checksum)
}

// describe fails if the content lacks the chosen revision.
func (in *input) describe(found datadir.Snapshot, checksum [sha256.Size]byte) (_ Snapshot, err error) {
	name := filepath.Base(in.Path)
	if in.Object != nil {
		name = in.Object.Name
	}

	s := Describe(in.Path, cmp.Or(in.Name, name), found, in.encrypted())
	s.Checksum, s.Args = checksum, in.Args
	s.Size, s.Compression = in.size, string(in.compression())
	if s.Compression != "" {
		s.Size = in.content.Size()
		s.CompressedSize = in.size
	}

	if in.Revision != 0 {
		if err := keyspace.CheckRevision(in.content, in.content.Size(), in.Revision); err != nil {
			return Snapshot{}, in.refuse(err)
		}
		s.LastRevision = s.Revision
		s.Revision = in.Revision
	}
	if in.Changes != nil {
		s.ChangesAfter, s.Size = in.Changes.After, in.content.Size()+sha256.Size
	}

	s.State = in.State
	if s.State.Revision != s.Revision || s.State.Time.IsZero() {
		s.State = format.State{Revision: s.Revision, Time: *cmp.Or(s.Time, &time.Time{}), IsEarlier: s.IsRewound()}
	}

	return s, nil
}

// hasMatched reports whether the file was compared with its manifest.
func (in *input) hasMatched() bool {
	return (in.Object == nil && in.SHA256 != "") || (in.Object != nil && in.Object.Digest != nil)
}

// checkBeforeRebuild keeps damage from getting a valid hash. The rebuild itself reads every page.
func (in *input) checkBeforeRebuild() error {
	if in.checked != nil || in.hasMatched() {
		return nil
	}
	if _, err := datadir.ReadSnapshotAt(in.content, in.content.Size()); err != nil {
		return in.refuse(fmt.Errorf("is not a complete snapshot: %w", err))
	}
	return nil
}

func (in *input) checkContent() (datadir.Snapshot, error) {
	if in.TrustsDigest && in.hasMatched() {
		if in.DuringCheck != nil {
			in.DuringCheck(in.content, in.Revision)
		}
		last, err := keyspace.Last(in.content, in.content.Size())
		return datadir.Snapshot{Revision: last}, err
	}
	defer in.Meter.Start(progress.Task{What: "checking the snapshot", Size: in.content.Size()})()
	var reader sync.WaitGroup
	defer reader.Wait()
	if in.DuringCheck != nil {
		reader.Go(func() { in.DuringCheck(in.content, in.Revision) })
	}
	if in.Changes != nil {
		return datadir.DescribeDatabase(in.content, in.content.Size())
	}
	return datadir.ReadSnapshotAt(in.content, in.content.Size())
}

// open sets the content to the database of the snapshot.
func (in *input) open(ctx context.Context) (err error) {
	if in.checked != nil {
		in.content, in.size = in.checked, in.checked.Size()
		return nil
	}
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

	in.file, err = os.Open(in.Path)
	if errors.Is(err, fs.ErrNotExist) {
		// The file may have been deleted since it was listed. That counts as damage, so a Fallback may choose another.
		err = defect{err}
	}

	if err != nil {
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
	if in.SHA256 == "" {
		return in.unwrapFile()
	}
	return in.unwrapAndCompare()
}

// defect marks an error of the snapshot itself, as opposed to one of the network, the permissions or the temporary directory.
type defect struct{ error }

func (d defect) Unwrap() error { return d.error }

// IsDamage reports whether an error of a Source means that the snapshot is damaged, overwritten or gone.
func IsDamage(err error) bool {
	_, isDefect := errors.AsType[defect](err)
	lacksKey := slices.ContainsFunc([]error{ErrNoIdentity, errWrongIdentity, errPassphrase}, func(e error) bool { return errors.Is(err, e) })
	return isDefect && !lacksKey
}

// IsOfOtherKey reports whether an error of a Source means that none of its identities decrypts the file.
func IsOfOtherKey(err error) bool { return errors.Is(err, errWrongIdentity) }

// unwrapAndCompare hashes the file on another core. A mismatch takes precedence, because in the decryption, a damaged header
// looks like a wrong identity.
func (in *input) unwrapAndCompare() error {
	fd, err := unix.FcntlInt(in.file.Fd(), unix.F_DUPFD_CLOEXEC, 0) // a copy replaces the file, and closes it
	if err != nil {
		return exit.Unexpected(err)
	}
	file := os.NewFile(uintptr(fd), in.Path)
	defer file.Close()

	var hashing errgroup.Group
	stored := io.NewSectionReader(file, 0, in.content.Size())
	hashing.Go(func() error { return in.compare(stored) })
	err = in.unwrapFile()
	return cmp.Or(hashing.Wait(), err)
}

func (in *input) compare(stored io.Reader) error {
	hash := sha256.New()
	if _, err := io.Copy(hash, stored); err != nil {
		return in.refuse(unreadable(err))
	}
	if hex.EncodeToString(hash.Sum(nil)) != in.SHA256 {
		return in.refuse(errOverwritten)
	}
	return nil
}
