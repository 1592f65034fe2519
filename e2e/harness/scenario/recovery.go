package scenario

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
)

// QuorumLoss is a cluster that has lost its quorum.
type QuorumLoss struct {
	*Scenario
	Load         *Load // may be nil
	Hosts        []*cluster.Host
	Survivor     *cluster.Host   // with the newest data
	Survivors    []*cluster.Host // with a readable disk
	PlanFile     string
	RecoveryPlan recovery.Plan
	Writes       int
	Acked        []string // keys of acknowledged writes
	InWAL        []string // the keys of Acked that are in a survivor's WAL
}

// MakePlan runs "recover collect" on each survivor, and then "recover plan".
func (l *QuorumLoss) MakePlan(more ...string) recovery.Plan {
	l.Helper()
	var lost, files []string
	for _, h := range l.Hosts {
		if !slices.Contains(l.Survivors, h) {
			lost = append(lost, h.Name)
			continue
		}
		files = append(files, filepath.Join(h.Dir(), "survivor.json"))
		l.WantSuccess(l.Lab.Elastic("recover", "collect", "--data-dir="+h.DataDir, l.VersionFlag(h), "--out="+files[len(files)-1]))
	}

	l.PlanFile = filepath.Join(l.Survivor.Dir(), "plan.json")
	l.WantSuccess(l.Lab.Elastic(slices.Concat([]string{"recover", "plan", "--out=" + l.PlanFile, "--lost=" + strings.Join(lost, ",")}, more, files)...))
	b, err := os.ReadFile(l.PlanFile)
	if err == nil {
		err = json.Unmarshal(b, &l.RecoveryPlan)
	}

	if err != nil {
		l.Fatal(err)
	}

	return l.RecoveryPlan
}

// WantSuccess checks that a run exited with status 0.
func (l *QuorumLoss) WantSuccess(r cluster.Result) {
	l.Helper()
	if r.Code != 0 {
		l.Fatalf("got %s", r)
	}
}

// Apply starts "recover apply" on a host.
func (l *QuorumLoss) Apply(h *cluster.Host, more ...string) *cluster.Running {
	l.Helper()
	args := slices.Concat([]string{"recover", "apply"}, h.IdentityFlags(), l.Flags(h), more, []string{l.PlanFile})
	return l.Lab.ElasticStart(cluster.Command{Args: args})
}

// ConfirmFlag returns the flag that confirms the plan.
func (l *QuorumLoss) ConfirmFlag() string { return "--confirm=" + l.RecoveryPlan.ID }

// Recover applies the plan on Survivor, and meanwhile starts its etcd in the usual way.
func (l *QuorumLoss) Recover() cluster.Result {
	l.Helper()
	run := l.Apply(l.Survivor, l.ConfirmFlag())
	l.WaitRecorded(run)
	l.Boot(ResumeReasons, l.Survivor)
	return run.Wait()
}

// RecoveryRecord is the file, relative to the data directory, in which "recover apply" records its plan.
const RecoveryRecord = "member/elastic-etcd-recovery.json"

// WaitRecorded waits until "recover apply" has written RecoveryRecord. The test fails if it exits first.
func (l *QuorumLoss) WaitRecorded(run *cluster.Running) {
	l.Helper()
	l.Lab.WaitFor("the record of the plan", func(context.Context) error {
		_, err := os.Stat(filepath.Join(l.Survivor.DataDir, RecoveryRecord))
		if !run.Running() {
			l.Fatalf("recover apply has exited: %s", run.Wait())
		}
		return err
	})
}

// WantApplied checks that "recover apply" succeeded and deleted RecoveryRecord, and waits until Survivor is a
// healthy cluster of one.
func (l *QuorumLoss) WantApplied(r cluster.Result) {
	l.Helper()
	l.WantSuccess(r)
	if _, err := os.Stat(filepath.Join(l.Survivor.DataDir, RecoveryRecord)); err == nil {
		l.Fatalf("the record of the plan is still there: %s", r)
	}
	l.Lab.WaitHealthy(1, l.Survivor)
}

// SnapshotArgs returns the arguments with which elastic-etcd saves a snapshot of the host into dir.
func (s *Scenario) SnapshotArgs(h *cluster.Host, dir string, more ...string) []string {
	s.Helper()
	return slices.Concat([]string{"snapshot", "save", "--dir=" + dir}, h.IdentityFlags(), s.Flags(h, more...))
}
