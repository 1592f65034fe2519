package remoterestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// conclude shows the report on a request that is done. It returns the text of the success, or an error if the report is
// unavailable, if the host has restored another snapshot or moment than this command asks for, or if the cluster has an
// alarm.
func (remote Remote) conclude(ctx context.Context, plan rules.CommandPlan, r rules.Request) (string, error) {
	remote.Mailbox.discardAllRebuilt(ctx)

	stored, err := remote.Mailbox.store.Get(ctx, rules.ReportName(r.Nonce), rules.MaxReportSize)
	if err != nil {
		return "", exit.NotNow(fmt.Errorf("cluster %s has started, but the report of its host is unavailable: %w; to try again, run the same command", r.Cluster, err))
	}

	alarms, isReported := remote.showReport(r, stored)
	_, o, _ := remote.Host.Observe(ctx) // this machine need not be able to reach the members
	cluster, answers := clusterIn(o, r.Cluster)
	if answers && plan.Step == rules.CommandRepeated {
		alarms = nil // the operator may have cleared them since
	}

	cluster.Alarms = slices.Concat(cluster.Alarms, alarms)
	alarms = joiner.Status{Cluster: cluster}.Alarms()
	state := stateOf(r.Snapshot).Describe(time.Now())
	started := fmt.Sprintf("cluster %s has started on host %q from %s (%s)", r.Cluster, r.Host.Name, r.Snapshot.Describe(), state)
	switch {
	case remote.name != "" && remote.name != r.Snapshot.Origin().Name:
		return "", refusal("another command was faster: "+started, "to restore "+remote.name+" instead, scale the group to zero and back, and run this command again")
	case !remote.Query.At.IsLatest() && remote.wantsOtherMoment(r):
		return "", refusal("an earlier command has asked for another moment: "+started,
			"if that is not the revision that you want, scale the group to zero and back, and run this command again")
	case len(alarms) > 0:
		return "", refusal(fmt.Sprintf("%s, but accepts no writes until the alarm %s is cleared", started, strings.Join(alarms, " and ")),
			"clear it as elastic-etcd status advises on a machine that reaches the cluster, or scale the group to zero and back, and restore another snapshot")
	case !isReported && !answers:
		return started + "; to see whether it accepts writes, run elastic-etcd status on a machine that reaches it", nil
	}

	return plan.Text + "\nthe restored keys are those of " + state, nil
}

// showReport logs the notes of the restoring host, and returns the alarms that it has reported.
func (remote Remote) showReport(r rules.Request, stored bucket.Object) (alarms []string, isReported bool) {
	log := remote.Host.Log()
	if stored.Version == bucket.Absent {
		log.Warnf("host %q has left no report, so its warnings are only in its journal", r.Host.Name)
		return nil, false
	}

	report, err := remote.Mailbox.codec.Report(r.Nonce, stored.Data)
	if err != nil {
		log.Warnf("the warnings of host %q are only in its journal, because its report cannot be read: %v", r.Host.Name, err)
		return nil, false
	}

	for _, note := range report.Notes {
		show := log.Infof
		if note.IsWarning {
			show = log.Warnf
		}
		show("host %q: %s", r.Host.Name, format.Printable(note.Text))
	}

	return report.Alarms, true
}

// clusterIn returns the cluster with this ID, if it answers with a quorum.
func clusterIn(o joiner.Observation, id joiner.ID) (joiner.Cluster, bool) {
	for _, c := range o.Clusters {
		if c.ID == id {
			return c, true
		}
	}
	return joiner.Cluster{}, false
}

// ExplainRestore replaces the result of status if no member answers because the group waits for a restore, or is in the
// middle of one.
func ExplainRestore(ctx context.Context, s settings.Settings, o joiner.Observation, result error) error {
	mailbox, err := OpenMailbox(s)
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	if err != nil || !noMemberAnswers {
		return result
	}

	text := mailbox.Describe(ctx)
	if text == "" {
		return result
	}

	hint := advice.Of("on the machine that has the private key of the snapshots, run: "+
		"`elastic-etcd restore --remote --identity etcd-backup.key --secret-file %s --discovery %s`",
		s.SecretFile, s.Sources.Bootstrap.Bucket.Location().String())
	return exit.NotNow(errors.New(text)).WithHint(hint)
}

// Describe says that the group waits for a restore, or that one is under way. Otherwise it returns "", also if the bucket
// does not answer in time.
func (m *Mailbox) Describe(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	r, life, err := m.read(ctx)
	if err != nil || life.Sign() != "" {
		return ""
	}

	if r.IsOpen() {
		return fmt.Sprintf("the restore of the snapshot %q was requested on host %q, and has not finished", r.Snapshot.Origin().Name, r.Host.Name)
	}

	offers, _ := m.Offers(ctx, rules.OfferTTL)
	if len(offers) == 0 {
		return ""
	}

	return fmt.Sprintf("the group waits for a restore: no member is running, and %s no data", format.Count(len(offers), "new host has", "new hosts have"))
}
