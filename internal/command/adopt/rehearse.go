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

// rehearse decides as a start with the proposed settings would. It returns an error if etcd would
// be kept down, and warns if the host could not join after the loss of its disk.
func (a *adoption) rehearse(ctx context.Context, c joiner.Cluster) error {
	s, err := confload.Resolve(ctx, a.input(a.options), confload.Rehearsal)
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

// warnOfCluster warns of members that may make the size wrong, and of a cluster that cannot lose one.
func (a *adoption) warnOfCluster(s joiner.Status, self joiner.Member) {
	for _, m := range s.Cluster.Members {
		if m.Health.Reached == "" {
			a.warnf("member %s at %q does not answer, and counts for the size: if it is gone for good, evict it and lower %s", m.ID, m.PeerURLs, environ.OfFlag("cluster-size"))
		}
	}
	if self.Learner {
		a.warnf("this member is a learner, and the next start of etcd promotes it to a voter, as does elastic-etcd maintain")
	}
	if s.Voters < 3 {
		a.warnf("a cluster of %s loses its quorum with one disk, and no host can join then: save snapshots with elastic-etcd snapshot save", format.Count(s.Voters, "voter", "voters"))
	}
}
