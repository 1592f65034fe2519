package adopt

import (
	"context"
	"fmt"
	"os"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// dryRun makes the decision that the next start would make with the proposed settings. It returns an error if etcd
// would not be allowed to start, and warns if the host could not rejoin after losing its disk.
func (a *adoption) dryRun(ctx context.Context, c joiner.Cluster) error {
	s, err := confload.Resolve(ctx, a.input(a.options), confload.DryRun)
	if err != nil {
		return err
	}
	s.Policy.Promotes = true
	h, err := a.open(s)
	if err != nil {
		return err
	}
	defer h.Close()
	seen, err := h.Observe(ctx)
	if err != nil {
		return exit.Refused(err)
	}
	if plan := joiner.Decide(s.Policy, seen); plan.Step != joiner.StepEmit {
		return exit.Refused(fmt.Errorf("the next start of etcd would be refused: %s", logging.WithHint(plan.Text, plan.Hint)))
	}
	if plan, blocked := joiner.BlocksRejoin(s.Policy, seen, c); blocked && len(c.Members) > 1 {
		a.warnf("after the loss of its disk this host could not join again: %s", logging.WithHint(plan.Text, environ.InFile(plan.Hint, plan.HintFlags())))
	}
	if file := a.flags["password-file"]; readableByAll(file) {
		a.warnf("every user can read the password: run chmod o-r %s", format.ShellWord(file))
	}
	return nil
}

func readableByAll(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().Perm()&0o004 != 0
}

// warnOfCluster warns about unreachable members, which may make the derived cluster size too large, about a learner on
// this host, and about a cluster without fault tolerance.
func (a *adoption) warnOfCluster(s joiner.Status, self joiner.Member) {
	for _, m := range s.Cluster.Members {
		if m.Health.Reached == "" {
			a.warnf("member %s at %q does not answer, but counts towards the cluster size: if it is permanently gone, evict it and lower %s", m.ID, m.PeerURLs, environ.OfFlag("cluster-size"))
		}
	}
	if self.Learner {
		a.warnf("this member is a learner, and the next start of etcd promotes it to a voter, and so does elastic-etcd maintain")
	}
	if s.Voters < 3 {
		a.warnf("a cluster of %s loses its quorum if a single disk fails, and then no host can join: save snapshots with elastic-etcd snapshot save", format.Count(s.Voters, "voter", "voters"))
	}
}
