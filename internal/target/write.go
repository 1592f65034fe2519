package target

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/atomicfile"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Write writes the drop-in that passes c to etcd, and reloads systemd unless it has read that
// drop-in already.
//
// Variables from an EnvironmentFile= override those of a drop-in. If the unit has such a file, the
// variables go into a file of our own, which wins because systemd reads it later.
func (t *Target) Write(ctx context.Context, c joiner.EtcdConfig, logf func(string, ...any)) error {
	options := unitfile.Options{}
	if overridden := t.Unit.Beaten(c, t.EnvFile); len(overridden) > 0 {
		logf("an EnvironmentFile= of %s sets %s and overrides a drop-in: writing the variables to %s", t.Name, overridden, t.EnvFile)
		options.EnvironmentFile = t.EnvFile
	}
	if t.envFileGiven || t.Unit.Outranked() {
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
		logf("wrote %s", t.DropIn)
	} else if t.Unit.Has(c, t.DropIn, options.EnvironmentFile) {
		return nil
	}
	if !t.reload {
		return nil
	}
	if err := t.Reloadable(); err != nil {
		return err
	}
	return reloadWithRetry(ctx, t.Manager.Reload, t.Patience, logf)
}

// writeEnv writes the environment file, if options call for one.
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

// maxConfigSize is an upper bound for the configuration, in bytes.
const maxConfigSize = 64 << 10

// Deliverable checks that Write could configure the unit. It is called before the cluster is
// changed.
func (t *Target) Deliverable(c joiner.EtcdConfig) error {
	if err := errors.Join(t.Reloadable(), t.Unit.CheckShell(c), t.Unit.CheckContainer(c)); err != nil {
		return err
	}
	if t.Manager != nil && t.reload {
		if err := checkFreeSpace(filepath.Dir(generator.RuntimeDir), reloadSpace); err != nil {
			return err
		}
	}
	if err := atomicfile.CanWrite(t.DropIn, maxConfigSize); err != nil {
		return err
	}
	if t.envFileGiven || t.Unit.Outranked() || t.Unit.Beats(c, t.EnvFile) {
		return atomicfile.CanWrite(t.EnvFile, maxConfigSize)
	}
	return nil
}
