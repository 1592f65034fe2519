package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// write configures the unit. An EnvironmentFile= beats a drop-in, but a later
// EnvironmentFile= beats both.
func (t *target) write(ctx context.Context, c joiner.EtcdConfig, say func(string, ...any)) error {
	options := unitfile.Options{}
	if beaten := t.unit.Beaten(c, t.envFile); len(beaten) > 0 {
		say("an EnvironmentFile= of %s sets %s and overrides a drop-in: writing the variables to %s", t.name, beaten, t.envFile)
		options.EnvironmentFile = t.envFile
	}
	if t.forced || t.unit.Outranked() {
		options.EnvironmentFile = t.envFile
	}
	if err := t.writeEnv(c, options); err != nil {
		return err
	}
	dropIn, err := unitfile.Render(unitfile.DropIn, c, options)
	if err != nil {
		return exit.Refused(err)
	}
	changed, err := generator.Write(t.dropIn, dropIn, 0o644)
	if err != nil {
		return exit.WriteFailed(err)
	}
	if changed {
		say("wrote %s", t.dropIn)
	} else if t.unit.Has(c, t.dropIn, options.EnvironmentFile) {
		return nil
	}
	if !t.reload {
		return nil
	}
	if err := t.reloadable(); err != nil {
		return err
	}
	return reloaded(ctx, t.manager.Reload, t.patience, say)
}

// reloadable returns an error if the configuration of the host was changed since systemd read
// it, and is bad now. After a reload, systemd would no longer know the command that gates the
// start, and start an etcd without its settings.
func (t *target) reloadable() error {
	if !t.gates || !t.unit.Generated() {
		return nil
	}
	if _, err := readHostConfig(t.hostRoot); err != nil {
		return exit.Refused(fmt.Errorf("the configuration of this host was changed, and has mistakes: %s (correct them, then run: systemctl daemon-reload && systemctl restart %s)", format.OneLine(err), t.name))
	}
	return nil
}

func (t *target) writeEnv(c joiner.EtcdConfig, options unitfile.Options) error {
	if options.EnvironmentFile == "" {
		return nil
	}
	env, err := unitfile.Render(unitfile.Env, c, unitfile.Options{})
	if err != nil {
		return exit.Refused(err)
	}
	if _, err := generator.Write(t.envFile, env, 0o600); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// shortestPatience is the time for a reload if the run has used up its own.
const shortestPatience = 10 * time.Second

// reloaded makes systemd read the drop-in. It retries while systemd (253 and later)
// limits the rate of reloads, for as long as patience allows.
func reloaded(ctx context.Context, reload func(context.Context) error, patience time.Duration, say func(string, ...any)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := reload(ctx)
	for wait := time.Second; errors.Is(err, generator.ErrRateLimited); wait = min(2*wait, 10*time.Second) {
		text := fmt.Sprintf("%v: trying again in %s", err, wait)
		say("%s", text)
		notifyWaiting(text)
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
