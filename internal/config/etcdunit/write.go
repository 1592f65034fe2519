package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Write writes the drop-ins that pass c to etcd, and reloads systemd unless it has read them
// already. Up to systemd 252, a needless reload would reset the start limit of the unit.
func (st *Start) Write(ctx context.Context, c joiner.EtcdConfig, logf func(string, ...any)) error {
	// Deliver writes nothing. It says in which form c can reach etcd: as variables, as a merged copy of etcd's
	// configuration file (d.Merged), or with a command that replaces the unit's ExecStart= (d.Command).
	d, err := st.Etcd.Deliver(c, st.Files)
	if err = cmp.Or(err, st.Etcd.CheckResume(c)); err != nil {
		return exit.Refused(err)
	}

	options, err := st.writeSettings(d, logf)
	if err != nil {
		return err
	}

	dropIn, err := unitfile.Render(unitfile.DropIn, d.Variables, options)
	if err != nil {
		return exit.Refused(err)
	}

	if st.Etcd.File != "" && d.Merged == nil { // etcd keeps the operator's file, which the drop-in would unset
		dropIn = []byte("[Service]\n")
	}

	changed, err := atomicfile.Write(st.DropIn, dropIn, 0o644)
	if err != nil {
		return exit.WriteFailed(err)
	}

	if changed {
		logf("wrote %s", st.DropIn)
	}

	loaded, err := st.writeCommand(d.Command, dropIn, logf)
	if err != nil {
		return exit.WriteFailed(err)
	}

	hasNoProxy, err := st.writeNoProxy()
	if err != nil {
		return exit.WriteFailed(err)
	}

	hasOwnSettings, err := st.writeOwnSettings()
	if err != nil {
		return exit.WriteFailed(err)
	}

	// Unchanged files are not enough, because an earlier run may have written them and then failed to reload.
	upToDate := !changed && loaded && hasNoProxy && hasOwnSettings && st.Unit.Has(d.Variables, st.DropIn, options.EnvironmentFile)
	// An earlier start that had to wait may have left a drop-in with a longer timeout: see writeTimeout.
	hasOtherChanges := st.needsReload || st.Unit.HasDropIn(generator.TimeoutName)
	if !st.reload || (upToDate && !hasOtherChanges) {
		return nil
	}

	if err := st.reloadInStart(ctx, st.ReloadTimeout, logf); err != nil {
		return err
	}

	return st.checkDelivered(ctx, d.Variables)
}

// writeSettings writes the files that the drop-in refers to, and returns its options.
//
// Variables from an EnvironmentFile= override those of a drop-in. If the unit has such a file, the
// variables go into a file of our own, which wins because systemd reads it later.
func (st *Start) writeSettings(d etcdconf.Delivery, logf func(string, ...any)) (o unitfile.Options, err error) {
	overridden := st.Unit.Beaten(d.Variables, st.EnvFile)
	switch {
	case d.Merged != nil:
		o = unitfile.Options{EnvironmentFile: st.Files.Pointer, ConfigFile: st.Files.Merged}
		if err := st.writeMerged(d.Merged); err != nil {
			return o, exit.WriteFailed(err)
		}
	case len(overridden) > 0:
		logf("an EnvironmentFile= of %s sets %s and overrides a drop-in: writing the variables to %s", st.Name, overridden, st.EnvFile)
		o.EnvironmentFile = st.EnvFile
	case st.needsEnvFile(d):
		o.EnvironmentFile = st.EnvFile
	case hasDiscoveryToken(d): // later commands find the member's name and data directory in the drop-in
		o = unitfile.Options{EnvironmentFile: st.EnvFile, HidesOnlyToken: true}
	default:
		return o, nil
	}

	env, err := unitfile.Render(unitfile.Env, d.Variables, o)
	if err != nil {
		return o, exit.Refused(err)
	}

	mode := fs.FileMode(0o600)
	if d.OwnFile != nil && d.Merged == nil { // the unit's user must read it, and it reveals no more than a drop-in
		env = d.OwnFile
		mode = 0o644
	}

	if _, err := atomicfile.Write(o.EnvironmentFile, env, mode); err != nil {
		return o, exit.WriteFailed(err)
	}

	return o, nil
}

// needsEnvFile reports whether the variables go into a file even if no EnvironmentFile= of the unit sets them.
func (t *Target) needsEnvFile(d etcdconf.Delivery) bool {
	forDelivery := d.Command != "" || len(d.Variables.More) > 0 || d.OwnFile != nil
	return forDelivery || t.envFileGiven || t.Unit.Outranked() || t.hasListInEnvironment()
}

// hasDiscoveryToken reports whether the cluster's token is a URL. Every user can read a drop-in, and ask systemd for its
// variables.
func hasDiscoveryToken(d etcdconf.Delivery) bool {
	return strings.Contains(d.Variables.InitialClusterToken, "/")
}

// writeMerged writes the copy of etcd's configuration file so that only etcd's user can read it, because it may contain
// passwords. A dynamic user, which systemd creates at the start, can read the copy if it could read the original.
func (st *Start) writeMerged(content []byte) error {
	if _, err := atomicfile.Write(st.Files.Merged, content, 0o400); err != nil {
		return err
	}

	user, err := st.Etcd.User.Account()
	if err == nil && !st.Etcd.User.Dynamic {
		return errors.Join(os.Chmod(st.Files.Merged, 0o400), os.Chown(st.Files.Merged, user.UID, user.GID))
	}

	var original syscall.Stat_t
	if err := syscall.Stat(st.Etcd.File, &original); err != nil {
		return fmt.Errorf("%s: %w", st.Etcd.File, err)
	}

	return errors.Join(os.Chown(st.Files.Merged, 0, int(original.Gid)), os.Chmod(st.Files.Merged, fs.FileMode(original.Mode&0o444)))
}

// commandDropIn returns the path of the drop-in that replaces the unit's command.
func (t *Target) commandDropIn() string {
	return filepath.Join(filepath.Dir(t.DropIn), etcdconf.CommandName)
}

// writeCommand writes or removes the drop-in that replaces the unit's command, and reports whether systemd has already
// loaded it in this form. The file includes a copy of dropIn, the drop-in with etcd's variables, because without those
// variables the command would bootstrap a new cluster.
func (st *Start) writeCommand(command string, dropIn []byte, logf func(string, ...any)) (loaded bool, err error) {
	path := st.commandDropIn()
	listed := slices.Contains(st.Unit.DropIns, path)
	if command == "" {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		return !listed, nil
	}

	changed, err := atomicfile.Write(path, fmt.Appendf(nil, "%s\nExecStart=\nExecStart=%s\n", strings.TrimSpace(string(dropIn)), command), 0o644)
	if changed && st.Etcd.Binary != "" {
		logf("%s runs %s: wrote its command to %s", st.Name, st.Etcd.Binary, path)
	} else if changed {
		logf("ExecStart= of %s would override or drop the decision: wrote another command to %s", st.Name, path)
	}

	return listed && !changed && !st.Unit.Stale, err
}

// writeOwnSettings writes or removes the drop-in of generator.Unit.OwnSettings, and reports whether systemd has
// already loaded it in this form.
func (t *Target) writeOwnSettings() (loaded bool, err error) {
	content, err := t.Unit.OwnSettings()
	if err != nil {
		return false, err
	}

	path := filepath.Join(filepath.Dir(t.DropIn), generator.OwnSettingsName)
	listed := slices.Contains(t.Unit.DropIns, path)
	if content == nil {
		if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		return !listed, nil
	}

	changed, err := atomicfile.Write(path, content, 0o644)
	return listed && !changed, err
}

// maxConfigSize is an upper bound for the configuration, in bytes.
const maxConfigSize = 64 << 10

// CheckDeliverable checks that Write could configure the unit. It is called before the cluster is changed. For a target that
// was not created by ForApply, it is a dry run, which skips the test writes.
func (st *Start) CheckDeliverable(c joiner.EtcdConfig) error {
	dryRun := st.DropIn == ""
	if err := errors.Join(st.CheckReloadable(), st.Etcd.CheckDelivery(c)); err != nil {
		return err
	}

	d, err := st.Etcd.Deliver(c, cmp.Or(st.Files, etcdconf.FilesOf("", st.Name)))
	if err = errors.Join(err, st.checkMounted(c)); err != nil {
		return err
	}

	needsReload := st.reload || dryRun
	if st.Manager != nil && needsReload {
		if err := checkFreeSpace(filepath.Dir(generator.RuntimeDir), reloadSpace); err != nil {
			return err
		}
	}

	if dryRun {
		return nil
	}

	if err := st.checkShared(c); err != nil {
		return err
	}

	if err := atomicfile.CanWrite(st.DropIn, maxConfigSize); err != nil {
		return err
	}

	switch {
	case d.Merged != nil:
		return atomicfile.CanWrite(st.Files.Merged, maxConfigSize+len(d.Merged))
	case st.needsEnvFile(d) || hasDiscoveryToken(d) || st.Unit.Beats(c, st.EnvFile):
		return atomicfile.CanWrite(st.EnvFile, maxConfigSize)
	}

	return nil
}

// reloadSpace is the free space that systemd requires in /run/systemd, in bytes. With less, it
// refuses every reload, and etcd could not start.
const reloadSpace = 16 << 20

// checkFreeSpace returns an error if dir has less than need bytes free for a reload.
func checkFreeSpace(dir string, need uint64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return nil // if there is a problem, the reload will report it
	}
	free := fs.Bfree * uint64(fs.Bsize)
	if free >= need {
		return nil
	}
	return fmt.Errorf("%s has %d MB free, but systemd refuses to reload its units with less than %d MB: %w", dir, free>>20, need>>20, syscall.ENOSPC)
}
