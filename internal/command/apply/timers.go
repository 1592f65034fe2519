package apply

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// installTimers writes the units of a hook's host, and returns which timers it is to start.
func (c *Command) installTimers(ctx context.Context, t *etcdunit.Target, host conffile.Host) (hookstate.Scope, error) {
	unlock := c.lockFirstStart(t)
	defer unlock()

	if err := c.recordSnapshotPlace(ctx, t, host); err != nil { // first, because the timers depend on it
		c.warnf("%s may share its directory of snapshots with another unit: %v", t.Name, err)
	}

	conf := c.Config(t, host)
	facts := c.timerFacts(t, host, conf)
	scope := hookunits.ScopeOf(facts)
	if hasLostTimers := facts.TimersServeOtherUnit && facts.RecordedScope != ""; hasLostTimers && host.Config != nil {
		c.warnf("%s, because the files in /etc/elastic-etcd are for %s: if they are meant for this unit, add %s=%s to them",
			noTimers, host.Config.Unit, environ.OfFlag("unit"), t.Name)
	}
	if scope == "" || c.Unit.NoReload {
		return "", nil
	}

	var recordErr error // a full disk is no reason to let the certificates expire
	if facts.RecordedScope == "" {
		recordErr = hookstate.Owner{Unit: t.Name, Scope: scope}.Save(c.HostRoot)
		conf = c.Config(t, host) // with the defaults of that scope
	}

	if scope == hookstate.Renewal {
		recordErr = errors.Join(recordErr, hookunits.RecordOwnTimer(c.HostRoot, t.Unit))
	}

	backups := backup.ReadConfig(conf.Variables())
	if err := cmp.Or(backups.CheckFrequent(), backups.Recipients.CheckSetting()); err != nil { // that must not keep etcd down
		c.warnf("snapshots will be missing: %v", err)
	}

	dir := backups.Directory()
	if isNewHost := facts.RecordedScope == "" && scope == hookstate.All; isNewHost && t.Unmounted(ctx, dir) == "" {
		_ = snapshots.CreateDir(filepath.Join(c.HostRoot, dir)) // in a sandbox, that is left to the first snapshot
	}

	timers, err := hookunits.Install(conf, t.Unit, scope, confwrite.ThisProgram())
	if c.timers == nil { // an earlier attempt may have left its reload to this one
		c.timers = &timers
	}
	if c.timers.NeedsReload {
		t.MarkChanged()
	}
	return scope, errors.Join(recordErr, err)
}

func (c *Command) timerFacts(t *etcdunit.Target, host conffile.Host, conf *conffile.Config) hookunits.Facts {
	text, _ := boundedfile.Read(filepath.Join(c.HostRoot, confwrite.Path)) // a hook needs no such file
	f := hookunits.Facts{
		IsAdopted:  confwrite.WrittenBy("adopt", string(text)) || confwrite.WrittenBy("setup", string(text)),
		HasSecret:  conf.Variables().Get(environ.OfFlag("secret-file")) != "",
		HasStarted: c.hasStarted(t),
	}

	owner := hookstate.ReadOwner(c.HostRoot)
	if owner.Unit == t.Name {
		f.RecordedScope = owner.Scope
	}

	if host.Config != nil {
		f.TimersServeOtherUnit = host.Config.Unit != t.Name
	} else if owner.Unit != "" && owner.Unit != t.Name {
		f.TimersServeOtherUnit = host.For(owner.Unit).Config != nil
	}
	return f
}

// hasStarted reports whether elastic-etcd has started the unit on this system before. It does not look at the data,
// which may have outlived a reinstallation.
func (c *Command) hasStarted(t *etcdunit.Target) bool {
	_, err := os.Lstat(cmp.Or(string(statedir.StartFileOf(c.HistoryDir, t.Name)), t.CertsDir.Path(membercerts.MemberFile)))
	return err == nil
}

// startTimers starts what installTimers has written, unless systemd has yet to reload. It does that once for each attempt.
func (c *Command) startTimers(ctx context.Context, t *etcdunit.Target) {
	if c.timers == nil || t.NeedsReload() || datadir.ReadKeptOff(dataDirOf(t, c.Flags, c.InheritedEnv)).HasLeft() {
		return
	}

	if err := c.timers.Start(ctx, t); err != nil {
		c.warnf("%s: %v", noTimers, err)
	}
	c.timers = nil
}

const noTimers = "the timers that renew the certificates and save snapshots may not run"
