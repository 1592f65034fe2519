package setup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// promotion is how long the unit of promote may go on once the member is a voter. It then switches
// auth on. etcd serves meanwhile, so it is no failure if that takes longer.
const promotion = 30 * time.Second

// promoter is what the wait for a voter asks of systemd.
type promoter interface {
	unitReader
	StartPromotion(ctx context.Context, etcdUnit string) error
}

// StartPromotion runs promote with the configuration of the host.
func (m manager) StartPromotion(ctx context.Context, etcdUnit string) error {
	return host.StartPromotion(ctx, m.Manager, etcdUnit, []string{"promote", "--retry", "--unit=" + etcdUnit}, []string{})
}

// awaitVoter returns nil once the member of an etcd that runs is a voter. If nothing promotes it, as
// when setup is run again on a learner, it starts the unit of promote, once.
func (w *Watch) awaitVoter(ctx context.Context, m promoter, end time.Time) error {
	unit := host.PromotionUnit(w.Unit)
	started, why := false, "it is catching up"
	for began := time.Now(); ; sleep.For(ctx, min(max(poll, time.Since(began)/10), surveyPause)) {
		state, err := m.State(ctx, unit) // first, because the unit ends after the promotion
		if w.IsVoter(ctx) {
			w.awaitUnit(ctx, m, unit)
			return nil
		}
		if found := waiting.FindStringSubmatch(state.Status); found != nil {
			why = found[2] + found[3]
		}
		switch {
		case ctx.Err() != nil || time.Now().After(end):
			return exit.NotNow(fmt.Errorf("etcd runs, but its member is not a voter yet: %s; to wait for longer, run: elastic-etcd promote", why))
		case err != nil: // systemd drops requests while it reloads
		case state.Masked():
			why = unit + " is masked"
			w.say("masked", "etcd runs, and its member is not a voter yet: "+why)
		case !started && !host.IsUnderWay(state):
			started = true
			if err := m.StartPromotion(ctx, w.Unit); err != nil {
				why = err.Error()
			}
		case state.Active == "failed":
			return exit.Refused(fmt.Errorf("etcd runs, but its member is not a voter: %s; journalctl -u %s has the log", cmp.Or(state.Status, "the promotion has failed"), format.ShellWord(unit)))
		case time.Since(began) > time.Second:
			w.say("promote", "etcd runs, and its member is not a voter yet: "+why)
		}
	}
}

// awaitUnit waits for the end of the unit of promote.
func (w *Watch) awaitUnit(ctx context.Context, m promoter, unit string) {
	for start := time.Now(); time.Since(start) < promotion; sleep.For(ctx, poll) {
		state, err := m.State(ctx, unit)
		if err != nil || !host.IsUnderWay(state) {
			return
		}
	}
	w.say("later", "The member is a voter, and "+unit+" still completes its start.")
}

// IsVoter reports whether this host's member is known to be a voter. Its data comes first, because
// that needs no quorum, and a voter never becomes a learner. The cluster answers for data that
// this release cannot read.
func IsVoter(ctx context.Context, s settings.Settings) bool {
	disk, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	if err == nil && listsVoter(disk.Members, disk.MemberID) {
		return true
	}
	silent := logrus.New()
	silent.SetOutput(io.Discard)
	s.Etcd = etcdbin.Source{Given: true} // its version does not matter
	h, err := host.New(s, logging.NewReporter(silent))
	if err != nil {
		return false
	}
	defer h.Close()
	o, err := h.Observe(ctx)
	status, _ := joiner.StatusOf(s.Policy, o)
	return err == nil && listsVoter(status.Cluster.Members, status.Self)
}

func listsVoter(members []joiner.Member, id joiner.ID) bool {
	return slices.ContainsFunc(members, func(m joiner.Member) bool { return m.ID == id && !m.Learner })
}
