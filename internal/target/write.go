package target

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/atomicfile"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Write configures the unit. An EnvironmentFile= beats a drop-in, but a later
// EnvironmentFile= beats both.
func (t *Target) Write(ctx context.Context, c joiner.EtcdConfig, say func(string, ...any)) error {
	options := unitfile.Options{}
	if beaten := t.Unit.Beaten(c, t.EnvFile); len(beaten) > 0 {
		say("an EnvironmentFile= of %s sets %s and overrides a drop-in: writing the variables to %s", t.Name, beaten, t.EnvFile)
		options.EnvironmentFile = t.EnvFile
	}
	if t.forced || t.Unit.Outranked() {
		options.EnvironmentFile = t.EnvFile
	}
	if err := t.writeEnv(c, options); err != nil {
		return err
	}
	dropIn, err := unitfile.Render(unitfile.DropIn, c, options)
	if err != nil {
		return exit.Refused(err)
	}
	changed, err := atomicfile.Write(t.DropIn, dropIn, 0o644)
	if err != nil {
		return exit.WriteFailed(err)
	}
	if changed {
		say("wrote %s", t.DropIn)
	} else if t.Unit.Has(c, t.DropIn, options.EnvironmentFile) {
		return nil
	}
	if !t.reload {
		return nil
	}
	if err := t.Reloadable(); err != nil {
		return err
	}
	return reloadPatiently(ctx, t.Manager.Reload, t.Patience, say)
}

// Reloadable returns an error if the configuration of the host was changed since systemd read
// it, and is bad now. After a reload, systemd would no longer know the command that gates the
// start, and start an etcd without its settings.
func (t *Target) Reloadable() error {
	if !t.Gates || !t.Unit.Generated() {
		return nil
	}
	if _, err := hostconf.Read(t.HostRoot); err != nil {
		return exit.Refused(fmt.Errorf("the configuration of this host was changed, and has mistakes: %s (correct them, then run: systemctl daemon-reload && systemctl restart %s)", format.OneLine(err), t.Name))
	}
	return nil
}

func (t *Target) writeEnv(c joiner.EtcdConfig, options unitfile.Options) error {
	if options.EnvironmentFile == "" {
		return nil
	}
	env, err := unitfile.Render(unitfile.Env, c, unitfile.Options{})
	if err != nil {
		return exit.Refused(err)
	}
	if _, err := atomicfile.Write(t.EnvFile, env, 0o600); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// ShortestPatience is the time for a reload if the run has used up its own.
const ShortestPatience = 10 * time.Second

// reloadPatiently makes systemd read the drop-in. It retries while systemd (253 and later)
// limits the rate of reloads, for as long as patience allows.
func reloadPatiently(ctx context.Context, reload func(context.Context) error, patience time.Duration, say func(string, ...any)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := reload(ctx)
	for wait := time.Second; errors.Is(err, generator.ErrRateLimited); wait = min(2*wait, 10*time.Second) {
		text := fmt.Sprintf("%v: trying again in %s", err, wait)
		say("%s", text)
		logging.NotifyWaiting(text)
		if !pause.For(ctx, wait) {
			break
		}
		err = reload(ctx)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, generator.ErrRateLimited), ctx.Err() != nil:
		return exit.NotNow(fmt.Errorf("%w: systemd has not read the drop-in; the next start of the unit tries again", err))
	}
	return exit.Unexpected(err)
}

// maxConfigSize is an upper bound for the configuration, in bytes.
const maxConfigSize = 64 << 10

// Deliverable checks that the unit can be configured, before the cluster is changed.
func (t *Target) Deliverable(c joiner.EtcdConfig) error {
	if err := errors.Join(t.Reloadable(), t.Unit.CheckShell(c), t.Unit.CheckContainer(c)); err != nil {
		return err
	}
	if t.Manager != nil && t.reload {
		if err := hasRoom(filepath.Dir(generator.RuntimeDir), reloadRoom); err != nil {
			return err
		}
	}
	if err := atomicfile.CanWrite(t.DropIn, maxConfigSize); err != nil {
		return err
	}
	if t.forced || t.Unit.Outranked() || t.Unit.Beats(c, t.EnvFile) {
		return atomicfile.CanWrite(t.EnvFile, maxConfigSize)
	}
	return nil
}

// reloadRoom is what must be free in /run/systemd, in bytes. With less, systemd refuses every
// reload, and etcd could not start.
const reloadRoom = 16 << 20

// hasRoom returns an error if systemd finds too little room in a directory for a reload.
func hasRoom(dir string, need uint64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return nil // the reload itself will tell
	}
	free := fs.Bfree * uint64(fs.Bsize)
	if free >= need {
		return nil
	}
	return fmt.Errorf("%s has %d MB free, and systemd reloads its units only with %d MB: %w", dir, free>>20, need>>20, syscall.ENOSPC)
}
