package etcdunit

// This file installs the backstop: see generator.BackstopName.

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// FindRunner returns the unit of this process, if that precedes a start of etcd: etcd's own unit, a oneshot that it
// pulls in or waits for, or another service that it both pulls in and waits for.
func (t *Target) FindRunner(ctx context.Context) (runner generator.Unit, precedesStart bool) {
	if t.runsInUnit {
		return t.Unit, true
	}

	own := generator.OwnUnit()
	if t.Manager == nil || !slices.Contains(slices.Concat(t.Unit.Needs, t.Unit.After), own) {
		return generator.Unit{}, false
	}

	isAwaited := slices.Contains(t.Unit.Needs, own) && slices.Contains(t.Unit.After, own)
	if u, err := t.Manager.Unit(ctx, own); err == nil && (u.Oneshot || isAwaited) {
		return u, true
	}
	return generator.Unit{}, false
}

// NeedsBackstop reports whether systemd may not see the exit status of an apply that precedes a start.
func (t *Target) NeedsBackstop() bool { return !t.Unit.HasWiring() && !t.Unit.HasHook() }

// WriteBackstop writes the drop-in if the unit needs it, and removes it otherwise. The caller reloads systemd.
func (t *Target) WriteBackstop(runner string) error {
	path := generator.DropInPath(generator.RuntimeDir, t.Name, generator.BackstopName)
	if !t.NeedsBackstop() {
		return t.writeDropIn(path, nil)
	}

	binary, err := os.Executable()
	if err == nil {
		err = boundedfile.OnlyRoot("/", binary)
	}
	if err != nil {
		return fmt.Errorf("root cannot run this binary again later: %w", err)
	}

	content, err := t.Unit.BackstopDropIn(binary, runner)
	if err != nil {
		return err
	}
	return t.writeDropIn(path, content)
}

// writeDropIn writes a drop-in, or removes it if content is nil, and notes whether systemd has to reload.
func (t *Target) writeDropIn(path string, content []byte) error {
	isLoaded := slices.Contains(t.Unit.DropIns, path)
	if content == nil {
		t.needsReload = t.needsReload || isLoaded
		return atomicfile.Remove(path)
	}

	changed, err := atomicfile.Write(path, content, 0o644)
	t.needsReload = t.needsReload || changed || !isLoaded
	return err
}

// WillRunBackstop reports whether systemd is sure to run the backstop in the start that this process precedes.
func (t *Target) WillRunBackstop() bool {
	return t.Unit.HasDropIn(generator.BackstopName) && (!t.runsInUnit || t.keepsLaterCommands())
}

// AsLoaded returns the settings with which etcd starts if nothing changes the unit any more.
func (t *Target) AsLoaded() etcdconf.Config { return etcdconf.OfUnit(t.loaded, "") }
