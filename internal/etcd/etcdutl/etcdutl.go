// Package etcdutl creates the data directory of a new cluster from a snapshot, by running etcdutl.
//
// Build creates the data in temporary directories (a datadir.Site) on the file systems of the data and WAL directories,
// and Staged.Place renames it. The new data has the recovery marker, a key that names the members which the restore has
// left behind.
package etcdutl

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// Program is etcd's tool for offline data: a program on this host, or the built-in one.
type Program struct {
	Owner   *datadir.Owner // of the restored data
	path    string
	version joiner.Version
	Meter   *progress.Meter // shows the progress of Build
	Edits   revbump.Edits   // what Build changes in the data before any client can read it
	Receipt datadir.Receipt // what Build records with the data
	NoHash  bool            // the snapshot was verified and then rewound, so it has no hash at its end
}

// String names the program in messages.
func (p Program) String() string {
	if p.path == self {
		return "built-in etcdutl"
	}
	return p.path
}

// Find returns the etcdutl at path, which may be a name in PATH. With bumpsRevision,
// it refuses one that lacks --bump-revision.
func Find(ctx context.Context, path string, bumpsRevision bool) (u Program, err error) {
	u.path, err = program.Trusted("--etcdutl", path)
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
func (p *Program) probe(ctx context.Context, bumpsRevision bool) error {
	ctx, stop := context.WithTimeout(ctx, 10*time.Second)
	defer stop()
	output, _ := exec.CommandContext(ctx, p.path, "version").CombinedOutput()
	if _, failed := fmt.Sscanf(string(output), "etcdutl version: %d.%d", &p.version.Major, &p.version.Minor); failed != nil {
		return fmt.Errorf("%s is not etcdutl: \"%[1]s version\" prints %q", p.path, strings.TrimSpace(string(output[:min(len(output), 100)])))
	}

	help, err := exec.CommandContext(ctx, p.path, "snapshot", "restore", "--help").CombinedOutput()
	canBump := bytes.Contains(help, []byte("--bump-revision")) && bytes.Contains(help, []byte("--mark-compacted"))
	switch {
	case err != nil:
		return fmt.Errorf("%s snapshot restore --help: %w", p.path, err)
	case bumpsRevision && !canBump:
		return fmt.Errorf("%s is too old: it has no --bump-revision, so clients could see older data: "+
			"omit --etcdutl to use the built-in one, or accept that risk with --bump-revision=0", p.path)
	}

	return nil
}

// CheckVersion returns an error if etcdutl is older than the etcd that wrote the data.
func (p Program) CheckVersion(data joiner.Version) error {
	minorSuffices := p.version.Major == data.Major && p.version.Minor >= data.Minor
	if p.version.Major > data.Major || minorSuffices {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcdutl %s (%s) is too old for a snapshot from etcd %s: give --etcdutl=FILE from etcd %s", p.version, p, data, data))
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
func (p Program) Build(ctx context.Context, file *os.File, c joiner.EtcdConfig, key string, mark joiner.RecoveryMarker, bump int64) (Staged, error) {
	site, err := p.Owner.NewSite(c.DataDir, c.WALDir)
	if err != nil {
		return Staged{}, err
	}

	site.Edits, site.Receipt = &p.Edits, &p.Receipt
	data, wal := site.Dirs()
	defer p.Meter.Start(restoreTask(file, data))()

	files := []*os.File{file, data}
	config := snapshot.RestoreConfig{
		SnapshotPath:        "/proc/self/fd/3",
		OutputDataDir:       "/proc/self/fd/4/data",
		Name:                c.Name,
		PeerURLs:            c.InitialAdvertisePeerURLs,
		InitialCluster:      c.InitialCluster[0].String(),
		InitialClusterToken: c.InitialClusterToken,
		SkipHashCheck:       p.NoHash,
		RevisionBump:        uint64(max(bump, 0)),
		MarkCompacted:       bump > 0,
	}
	if wal != nil {
		files = append(files, wal)
		config.OutputWALDir = "/proc/self/fd/5/wal"
	}

	staged := Staged{site: site}
	err = p.run(ctx, config, files)
	if err == nil {
		// Finish adds the recovery marker and the edits, and raises the raft index and term, which etcdutl has reset.
		staged.Finished, err = site.Finish("data/member", "wal", key, mark, file)
	}

	if err != nil {
		site.Close()
	}

	return staged, err
}

// restoreTask measures the progress of a restore by the size of etcdutl's copy of the database.
func restoreTask(file, site *os.File) progress.Task {
	sizeOf := func(f *os.File, below string) int64 {
		info, err := os.Stat(fmt.Sprintf("/proc/self/fd/%d%s", f.Fd(), below))
		if err != nil {
			return 0 // etcdutl has not begun, or it is done
		}
		return info.Size()
	}

	var copied int64
	return progress.Task{
		What: "restoring the snapshot",
		Size: sizeOf(file, ""),
		Done: func() int64 {
			copied = max(copied, sizeOf(site, "/data/member/snap/db"))
			return copied
		},
	}
}

// arguments returns etcdutl's command line for a restore.
func arguments(c snapshot.RestoreConfig) []string {
	args := []string{"snapshot", "restore", c.SnapshotPath, "--data-dir=" + c.OutputDataDir,
		"--name=" + c.Name, "--initial-cluster=" + c.InitialCluster, "--initial-cluster-token=" + c.InitialClusterToken,
		"--initial-advertise-peer-urls=" + strings.Join(c.PeerURLs, ",")}
	if c.OutputWALDir != "" {
		args = append(args, "--wal-dir="+c.OutputWALDir)
	}

	if c.SkipHashCheck {
		args = append(args, "--skip-hash-check")
	}

	if c.MarkCompacted {
		args = append(args, "--mark-compacted", "--bump-revision="+strconv.FormatUint(c.RevisionBump, 10))
	}

	return args
}

func (p Program) command(ctx context.Context, config snapshot.RestoreConfig) (*exec.Cmd, error) {
	if p.path != self {
		return exec.CommandContext(ctx, p.path, arguments(config)...), nil
	}

	request, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, self, Command)
	cmd.Args[0] = "elastic-etcd" // for ps
	cmd.Stdin = bytes.NewReader(request)
	return cmd, nil
}

// run runs etcdutl. If that fails, the error has the last line that it printed.
func (p Program) run(ctx context.Context, config snapshot.RestoreConfig, files []*os.File) error {
	cmd, err := p.command(ctx, config)
	if err != nil {
		return err
	}

	cmd.ExtraFiles = files
	cmd.Env = []string{"PATH=/usr/bin:/bin"}

	out, err := cmd.CombinedOutput()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", syscall.EAGAIN, context.Cause(ctx))
	}

	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	err = fmt.Errorf("%s: %w: %s", p, err, format.Printable(lines[len(lines)-1]))
	if bytes.Contains(out, []byte(syscall.ENOSPC.Error())) {
		err = fmt.Errorf("%w (%w)", err, syscall.ENOSPC)
	}

	return err
}
