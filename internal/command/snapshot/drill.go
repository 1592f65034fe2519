package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/flock"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// Drill is a test restore of a snapshot that has been checked.
type Drill struct {
	File     *os.File // the plain snapshot
	Snapshot snapfile.Snapshot
	Etcdutl  etcdutl.Program
	Etcds    []Etcd // from FindEtcds
	TempDir  string
	Serve    bool      // keep etcd running until the context is cancelled
	Began    time.Time // before the snapshot was fetched
	Meter    *progress.Meter
}

// Run performs the drill, passes the result to show, and deletes the restored data.
func (d Drill) Run(ctx context.Context, show func(DrillResult) error) error {
	program, err := chooseEtcd(d.Etcds, d.Snapshot.Etcd)
	if err != nil {
		return err
	}

	dir, err := newTempDir(d.TempDir)
	if err != nil {
		return exit.WriteFailed(fmt.Errorf("create a directory for the restore (set TMPDIR to use another one): %w", err))
	}
	defer dir.remove()

	found, err := d.restore(ctx, dir.path)
	if err != nil {
		return failed(ctx, err)
	}

	etcd, err := startEtcd(ctx, program, dir)
	if err != nil {
		return failed(ctx, err)
	}
	defer etcd.stop()

	stopMeter := d.Meter.Start(progress.Task{What: "starting etcd", Size: d.Snapshot.Size})
	found.Keys, found.Etcd, err = etcd.read(d.Snapshot.Revision)
	stopMeter()
	if err != nil {
		return failed(ctx, err)
	}

	found.Seconds = float64(time.Since(d.Began).Milliseconds()) / 1000
	if !d.Serve {
		return show(DrillResult{Snapshot: d.Snapshot, Restore: found})
	}

	found.Endpoint = "unix://" + filepath.Join(dir.path, clientSocket)
	if err := show(DrillResult{Snapshot: d.Snapshot, Restore: found}); err != nil {
		return err
	}

	<-etcd.running.Done()
	if ctx.Err() != nil {
		return nil
	}

	return exit.Unexpected(context.Cause(etcd.running))
}

// reserve is the disk space that must be free besides that of a restore: the next two WAL files of a member on the same disk.
const reserve = 2 * room.WALFile

// restore creates the data directory in the same way as the command restore, which includes writing the recovery
// marker, the key that names the former members. Unlike that command, it does not bump the revision, so old revisions
// can still be read.
func (d Drill) restore(ctx context.Context, dir string) (_ Restored, err error) {
	config := joiner.EtcdConfig{
		Name:                     memberName,
		DataDir:                  filepath.Join(dir, dataDir),
		InitialAdvertisePeerURLs: []string{peerURL},
		InitialCluster:           []joiner.Peer{{Name: memberName, URLs: []string{peerURL}}},
		InitialClusterToken:      filepath.Base(dir),
	}
	if err := datadir.Room(dir, "", d.Snapshot.Size+reserve); err != nil {
		return Restored{}, fmt.Errorf("%w (set TMPDIR to use another directory)", err)
	}

	key, mark := joiner.RestoredFrom(nil, d.Snapshot.MemberIDs(), time.Now())
	done, err := d.Etcdutl.Build(ctx, d.File, config, key, mark, 0)
	if err != nil {
		return Restored{}, err
	}
	defer done.Close()

	if err := done.Place(); err != nil {
		return Restored{}, err
	}

	return Restored{Auth: done.Auth, Alarms: format.NotNull(done.Alarms)}, allowReads(filepath.Join(config.DataDir, "member", "snap", "db"))
}

// allowReads disables authentication in a database, because root may have no password, and deletes its alarms, because etcd
// serves no reads under CORRUPT. Only the owner of the temporary directory can connect, who can read the file anyway.
func allowReads(path string) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		return err
	}

	err = db.Update(func(tx *bbolt.Tx) error {
		err := tx.DeleteBucket([]byte("alarm")) // etcd creates it again
		if err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
			return err
		}
		if auth := tx.Bucket([]byte("auth")); auth != nil {
			return auth.Put([]byte("authEnabled"), []byte{0})
		}
		return nil
	})

	return errors.Join(err, db.Close())
}

// failed blames the snapshot only if neither a signal nor a lack of resources explains the error.
func failed(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return exit.NotNow(fmt.Errorf("the test restore was interrupted: %w", context.Cause(ctx)))
	case exit.IsTransient(err, syscall.ENOSPC, errKilled, errTimeout):
		return exit.NotNow(fmt.Errorf("the test restore could not be completed: %w", err))
	}
	return exit.Refused(fmt.Errorf("the test restore failed: %w", err))
}

// DrillResult is the output of -o json.
type DrillResult struct {
	snapfile.Snapshot
	Restore Restored `json:"restore"`
	Etcdctl string   `json:"-"` // the path of that program, or empty for the one in PATH
}

// Restored is what a drill has found.
type Restored struct {
	Keys     int64    `json:"keys"`
	Seconds  float64  `json:"seconds"`
	Etcd     string   `json:"etcd"` // the release that served the keys
	Auth     bool     `json:"auth"`
	Alarms   []string `json:"alarms"`
	Endpoint string   `json:"endpoint,omitempty"`
}

const whileServing = "etcd serves the snapshot until you press Ctrl-C. To list its keys, run this as the same user, in a shell without ETCDCTL_* variables:"

func (result DrillResult) listCommand() string {
	etcdctl := cmp.Or(result.Etcdctl, "etcdctl")
	return fmt.Sprintf("%s --endpoints=%s get --prefix --keys-only ''", format.ShellWord(etcdctl), format.ShellWord(result.Restore.Endpoint))
}

const (
	dirPrefix = "elastic-etcd-drill-"
	// markerFile is created once the directory is locked. It tells an abandoned directory from a new one, and from one that
	// someone else gave a similar name.
	markerFile = "delete-unless-locked"
)

// tempDir is a private directory that holds decrypted data, so it must not outlive the drill. If this process is killed, a
// helper process deletes it. If that is killed too, or the power fails, the next drill does.
type tempDir struct {
	path   string
	locked *os.File // the directory itself
	helper *exec.Cmd
	alive  io.Closer // the helper's standard input
}

func newTempDir(parent string) (_ *tempDir, err error) {
	if parent, err = filepath.Abs(parent); err != nil {
		return nil, err
	}

	removeAbandoned(parent)
	d := &tempDir{}
	if d.path, err = os.MkdirTemp(parent, dirPrefix); err != nil {
		return nil, err
	}

	d.startHelper()
	if d.locked, err = lockDir(d.path); err == nil {
		err = os.WriteFile(filepath.Join(d.path, markerFile), nil, 0o600)
	}

	if err != nil {
		d.remove()
		return nil, err
	}

	return d, nil
}

// helperScript waits for the end of its input. It tries twice, because etcdutl or etcd may still be creating a file.
const helperScript = `trap '' HUP INT TERM; read -r _; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }`

// startHelper ignores errors, so that a drill also works in a container that has no shell.
func (d *tempDir) startHelper() {
	cmd := exec.Command("/bin/sh", "-c", helperScript, "sh", d.path)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	alive, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		d.helper = cmd
		d.alive = alive
	}
}

func (d *tempDir) remove() {
	_ = os.RemoveAll(d.path) // the helper and the next drill try again
	if d.helper != nil {
		d.alive.Close()
		_ = d.helper.Wait()
	}
	d.locked.Close()
}

// lockDir opens and locks a directory. The kernel releases the lock when this process exits.
func lockDir(path string) (*os.File, error) {
	return flock.Open(path, os.O_RDONLY|syscall.O_DIRECTORY, flock.NoWait)
}

// removeAbandoned deletes the directories of this user's drills that are no longer running.
func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, entry := range entries {
		path := filepath.Join(parent, entry.Name())
		if !dirName.MatchString(entry.Name()) || !isOwn(path) || !isOwn(filepath.Join(path, markerFile)) {
			continue
		}
		if dir, err := lockDir(path); err == nil {
			_ = os.RemoveAll(path)
			dir.Close()
		}
	}
}

var dirName = regexp.MustCompile(`^` + dirPrefix + `\d+$`)

func isOwn(path string) bool {
	var s syscall.Stat_t
	return syscall.Lstat(path, &s) == nil && int(s.Uid) == os.Geteuid()
}
