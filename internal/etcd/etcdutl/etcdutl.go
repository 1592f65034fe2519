// Package etcdutl creates the data directory of a new cluster from a snapshot, by running etcdutl.
package etcdutl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// Program is etcd's tool for offline data. It is run as a program, because linked code would know
// only one version of etcd, and --etcdutl lets the user choose the program that matches the host's etcd.
type Program struct {
	Owner   *datadir.Owner // of the restored data
	path    string
	version joiner.Version
	Meter   *progress.Meter // shows the progress of Build
	Edits   revbump.Edits   // what Build changes in the data before any client can read it
	Receipt datadir.Receipt // what Build records with the data
	NoHash  bool            // the snapshot was verified and then rewound, so it has no hash at its end
}

// Find returns the etcdutl at path, or the one in PATH if path is empty. With bumpsRevision,
// it refuses one that lacks --bump-revision.
func Find(ctx context.Context, path string, bumpsRevision bool) (u Program, err error) {
	path = cmp.Or(path, "etcdutl")
	u.path, err = program.Trusted("--etcdutl", path)
	if errors.Is(err, exec.ErrNotFound) {
		return u, exit.Refused(errors.New("there is no etcdutl in PATH, but it is needed to restore snapshots: " +
			"install the package elastic-etcd-etcd-3.7 or etcd-client (Debian 13 or later), or give --etcdutl=FILE from an etcd release"))
	}
	if err != nil {
		return u, err
	}
	err = u.probe(ctx, bumpsRevision)
	switch {
	case ctx.Err() != nil: // a signal has killed etcdutl
		return u, exit.NotNow(context.Cause(ctx))
	case err != nil:
		return u, exit.Refused(err)
	}
	return u, nil
}

// probe reads the version of etcdutl, and checks that it has the flags that the restore needs.
func (u *Program) probe(ctx context.Context, bumpsRevision bool) error {
	ctx, stop := context.WithTimeout(ctx, 10*time.Second)
	defer stop()
	output, _ := exec.CommandContext(ctx, u.path, "version").CombinedOutput()
	if _, failed := fmt.Sscanf(string(output), "etcdutl version: %d.%d", &u.version.Major, &u.version.Minor); failed != nil {
		return fmt.Errorf("%s is not etcdutl: \"%[1]s version\" prints %q", u.path, strings.TrimSpace(string(output[:min(len(output), 100)])))
	}
	help, err := exec.CommandContext(ctx, u.path, "snapshot", "restore", "--help").CombinedOutput()
	canBump := bytes.Contains(help, []byte("--bump-revision")) && bytes.Contains(help, []byte("--mark-compacted"))
	switch {
	case err != nil:
		return fmt.Errorf("%s snapshot restore --help: %w", u.path, err)
	case bumpsRevision && !canBump:
		return fmt.Errorf("%s is too old: it has no --bump-revision, so clients could see older data: "+
			"give --etcdutl=FILE from a newer etcd, or accept that risk with --bump-revision=0", u.path)
	}
	return nil
}

// CheckVersion returns an error if etcdutl is older than the etcd that wrote the data.
func (u Program) CheckVersion(data joiner.Version) error {
	minorSuffices := u.version.Major == data.Major && u.version.Minor >= data.Minor
	if u.version.Major > data.Major || minorSuffices {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcdutl %s (%s) is too old for a snapshot from etcd %s: give --etcdutl=FILE from etcd %s", u.version, u.path, data, data))
}

// Staged is the complete data of a new member, in a temporary directory beside its place.
type Staged struct {
	datadir.Finished
	site *datadir.Site
}

// Place renames the data to where etcd looks for it.
func (s Staged) Place() error { return s.site.Place("data/member", "wal") }

// Close deletes the data, unless it was placed.
func (s Staged) Close() { s.site.Close() }

// Build creates the data of a new member from a snapshot, and writes the recovery marker into it under key.
// The parameter bump is the number of revisions to skip. etcdutl gets open files instead of paths, because the etcd
// user could replace the parent directories while it runs.
func (u Program) Build(ctx context.Context, snapshot *os.File, c joiner.EtcdConfig, key string, mark joiner.Recovered, bump int64) (Staged, error) {
	site, err := u.Owner.NewSite(c.DataDir, c.WALDir)
	if err != nil {
		return Staged{}, err
	}
	site.Edits, site.Receipt = &u.Edits, &u.Receipt
	data, wal := site.Dirs()
	defer u.Meter.Start(restoreTask(snapshot, data))()
	args := []string{"snapshot", "restore", "/proc/self/fd/3", "--data-dir=/proc/self/fd/4/data",
		"--name=" + c.Name, "--initial-cluster=" + c.InitialCluster[0].String(), "--initial-cluster-token=" + c.InitialClusterToken,
		"--initial-advertise-peer-urls=" + strings.Join(c.InitialAdvertisePeerURLs, ",")}
	files := []*os.File{snapshot, data}
	if wal != nil {
		args, files = append(args, "--wal-dir=/proc/self/fd/5/wal"), append(files, wal)
	}
	if u.NoHash {
		args = append(args, "--skip-hash-check")
	}
	if bump > 0 {
		args = append(args, "--mark-compacted", "--bump-revision="+strconv.FormatInt(bump, 10))
	}
	staged := Staged{site: site}
	err = u.run(ctx, args, files)
	if err == nil {
		staged.Finished, err = site.Finish("data/member", "wal", key, mark, snapshot)
	}
	if err != nil {
		site.Close()
	}
	return staged, err
}

// restoreTask measures the progress of a restore by the size of etcdutl's copy of the database.
func restoreTask(snapshot, site *os.File) progress.Task {
	sizeOf := func(f *os.File, below string) int64 {
		info, err := os.Stat(fmt.Sprintf("/proc/self/fd/%d%s", f.Fd(), below))
		if err != nil {
			return 0 // etcdutl has not begun, or it is done
		}
		return info.Size()
	}
	var copied int64
	return progress.Task{What: "restoring the snapshot", Size: sizeOf(snapshot, ""), Done: func() int64 {
		copied = max(copied, sizeOf(site, "/data/member/snap/db"))
		return copied
	}}
}

// run runs etcdutl. If that fails, the error has the last line that it printed.
func (u Program) run(ctx context.Context, args []string, files []*os.File) error {
	cmd := exec.CommandContext(ctx, u.path, args...)
	cmd.ExtraFiles, cmd.Env = files, []string{"PATH=/usr/bin:/bin"}
	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", syscall.EAGAIN, context.Cause(ctx))
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	err = fmt.Errorf("%s: %w: %s", u.path, err, format.Printable(lines[len(lines)-1]))
	if bytes.Contains(out, []byte(syscall.ENOSPC.Error())) {
		err = fmt.Errorf("%w (%w)", err, syscall.ENOSPC)
	}
	return err
}
