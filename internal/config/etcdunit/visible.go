package etcdunit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// timeToCreateData is how long an etcd with Type=simple may be active without data.
const timeToCreateData = 10 * time.Second

// CheckDataVisible returns an error if a service of elastic-etcd cannot see the member's data, which it would take for
// a host without a member. service is "" for a command in a shell. t may be nil.
func (t *Target) CheckDataVisible(ctx context.Context, service string, p joiner.Policy) error {
	if t == nil || t.Manager == nil || p.DataDir == "" {
		return nil
	}

	if service != "" {
		u, _ := t.Manager.Unit(ctx, service) // the zero value hides nothing
		if err := conffile.CheckReadable(u, p.DataDir, p.WALDir); err != nil {
			return err
		}
	}

	if datadir.HasData(p.DataDir, p.WALDir) || !t.hasEstablishedEtcd(ctx) {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd runs in %s, but elastic-etcd finds no data in %q, so its timers "+
		"neither maintain this member nor save frequent snapshots", t.Name, p.DataDir)).
		WithHintf("correct the data directory in the settings; if the unit gives etcd a private directory, " +
			"as with PrivateTmp= or BindPaths=, move the data to a path that is the same on the host")
}

// hasEstablishedEtcd reports whether the unit's main process is an etcd that has run for long enough to have created
// its data. It is false for a script that still waits, and for a container, which may have no disk at all.
func (t *Target) hasEstablishedEtcd(ctx context.Context) bool {
	name := proc.Of("", int(t.Unit.MainPID)).Name() // there is no process 0
	if name != "etcd" || os.Geteuid() != 0 {        // other users may not read the data
		return false
	}

	state, err := t.Manager.State(ctx, t.Name)
	return err == nil && state.Active == "active" && time.Since(state.ActiveSince) > timeToCreateData
}

// checkShared returns an error if this process runs outside of the unit, and would see another directory than etcd. The
// next start would then take the member for one that has lost its data.
func (t *Target) checkShared(c joiner.EtcdConfig) error {
	for _, dir := range []string{c.DataDir, c.WALDir} {
		if filepath.IsAbs(dir) && !t.DecidesStart() && !t.Unit.Execution.Shares(filepath.Clean(dir)) {
			return fmt.Errorf("the sandbox of %s gives etcd another directory at %s than elastic-etcd sees on the host: "+
				"keep the data at that path on the host, and add BindPaths=%[2]s to the unit", t.Name, dir)
		}
	}
	return nil
}
