package rolloutexec

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkProtocols refuses a session if a host has published that it does not take part in rolling operations. A host that
// has published nothing may just be new.
func (s *Session) checkProtocols(ctx context.Context) error {
	infos, _ := hostinfo.ReadAll(ctx, s.store) // without them, the hosts answer for themselves
	tooOld := map[joiner.ID]string{}
	for member, info := range infos {
		if info.Version != "" && info.RolloutProtocol == 0 {
			tooOld[member] = info.Version
		}
	}
	return s.RefuseOldHosts(tooOld)
}

// RefuseOldHosts returns an error that names the hosts whose versions of elastic-etcd are too old for the command, if
// there are any. A dry run only warns, so that it still shows its plan.
func (s *Session) RefuseOldHosts(versions map[joiner.ID]string) error {
	stop := rollout.CheckReleases(s.status, s.Title, versions)
	if stop != nil && s.DryRun {
		s.log.Warn(stopError(stop))
		return nil
	}
	return stopError(stop)
}
