package maintain

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuotaOf returns the database quota from etcd's settings, or zero if they have none.
func QuotaOf(etcd etcdconf.Config) int64 {
	quota, _ := strconv.ParseInt(etcd.Get("quota-backend-bytes"), 0, 64) // if the result is zero, defragPolicy asks the member when necessary
	return quota
}

// defragment defragments this host's member, if enough of its database is unused.
func defragment(ctx context.Context, r *Run) error {
	if r.Defrag == nil {
		return nil
	}
	o, err := r.observation()
	if err != nil {
		return err
	}
	w, p := hostWithFreeSpace{r.Host}, r.defragPolicy(ctx, o)
	if o, err = w.withFreeSpace(o); err != nil {
		return err
	}
	plans := joiner.ForeseeDefrag(p, o)
	switch {
	case plans[0].Step == joiner.StepDone:
		return nil
	case r.DryRun || plans[0].Final():
		return r.reportPlanned(plans)
	}
	plan, err := r.Host.Run(ctx, func(ctx context.Context, _ joiner.Policy, _ joiner.World) (joiner.Plan, error) {
		return joiner.RunDefrag(ctx, p, w)
	})
	switch {
	case err != nil:
		return err
	case plan.Step != joiner.StepDefragment:
		return r.explainNoDefrag(plan)
	}
	return defragmenter{r, r.defragAPI, r.Host.Observe}.defragmentAndUnlock(ctx, p, plan)
}

// defragPolicy returns the policy with the values of this run added. It reads the quota from the member's metrics
// only if the quota is otherwise unknown, and could affect the decision.
func (r *Run) defragPolicy(ctx context.Context, o joiner.Observation) joiner.Policy {
	p, d := r.Host.Settings.Policy, *r.Defrag
	d.Run, d.Began = rand.Text(), joiner.TimeOfDay(time.Now())
	if own := ownMember(p, o); d.NeedsQuota(own.Details) {
		d.Quota = r.Host.API.WithQuotas(ctx, []joiner.Member{own})[0].Details.DBQuota
	}
	p.Defrag = &d
	return p
}

// ownMember returns this host's member, or the zero value.
func ownMember(p joiner.Policy, o joiner.Observation) joiner.Member {
	s, _ := joiner.StatusOf(p, o)
	return s.Own()
}

// hostWithFreeSpace is a host whose observations include the free space on its disk.
type hostWithFreeSpace struct{ *host.Host }

func (m hostWithFreeSpace) Observe(ctx context.Context) (joiner.Observation, error) {
	o, err := m.Host.Observe(ctx)
	if err != nil {
		return o, err
	}
	return m.withFreeSpace(o)
}

func (m hostWithFreeSpace) withFreeSpace(o joiner.Observation) (_ joiner.Observation, err error) {
	if o.Disk.Running {
		if o.Disk.Free, err = datadir.FreeBesideDatabase(m.Settings.Policy.DataDir); err != nil {
			return o, fmt.Errorf("read the free space of the data directory: %w", err)
		}
	}
	return o, nil
}

// reportPlanned reports the steps that a dry run has planned, or returns the error that prevents them.
func (r *Run) reportPlanned(plans []joiner.Plan) error {
	for _, plan := range plans {
		m := plan.Member
		switch plan.Step {
		case joiner.StepMoveLeader:
			r.RecordAction("move the leadership to member %s (%q)", m.ID, m.Name)
		case joiner.StepDefragment:
			r.RecordAction("defragment member %s (%q): %s of %s are in use", m.ID, m.Name, format.Bytes(m.Details.DBInUse), format.Bytes(m.Details.DBSize))
			return nil
		}
	}
	return r.explainNoDefrag(plans[len(plans)-1])
}

// explainNoDefrag returns the error for a plan that ends without a defragmentation. Some risks need the operator's
// consent (--defrag-despite). Without --defrag=now, missing consent is only a warning, because the operator may be
// withholding it on purpose.
func (r *Run) explainNoDefrag(plan joiner.Plan) error {
	reason := cmp.Or(plan.Detail, plan.Reason)
	text := logging.WithHint(fmt.Sprintf("%s (%s)", plan.Text, reason), plan.Hint)
	switch {
	case plan.Step == joiner.StepDone:
		return nil
	case !plan.NeedsConsent() || r.Defrag.Now:
		return exit.With(plan.Exit, errors.New(text)).WithHintFlags(plan.HintFlags())
	}
	consentChanged := true // a dry run always warns
	if !r.DryRun {
		consentChanged = statedir.RecordConsentRequest(r.Host.Settings.HistoryDir, plan.Text)
	}
	if consentChanged {
		r.Host.Reporter.Log.Warnf("a defragmentation is due, but %s (%s)", plan.Text, reason)
		r.Host.Reporter.Log.Warnf("what to do: %s", environ.InFile(plan.Hint, plan.HintFlags()))
	}
	return nil
}
