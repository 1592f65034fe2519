package recover

// An adopted host that a recovery has left behind finds the recovered cluster at its next start, and stays out of the old
// one. An unadopted host just starts etcd, so only the operator can prevent a second cluster.

import (
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/recovery"
)

// keepOff is for the operator who has yet to agree.
func keepOff(plan recovery.Plan) string {
	return "The other hosts are not adopted, so etcd must stay off there: together, they would form the old cluster " +
		"again. Boot only one at a time, and first run there: systemctl disable --now " + format.ShellWord(plan.Chosen.Unit)
}

func unadoptedRejoinSteps(plan recovery.Plan) []advice.Advice {
	unit := plan.Chosen.Unit
	return []advice.Advice{
		advice.Of("this host is the only member. On each other host that comes back, and before the next one does, "+
			"turn etcd off: `systemctl disable --now %s`; then copy elastic-etcd there, and run: `elastic-etcd doctor`", unit).
			On(advice.OtherHosts),
		advice.Of("if a host is lost for good, give a new one the same settings for etcd, " +
			"with its own name and address, and run doctor there."),
		firstaid.OfferAfterwards,
	}
}

// logNextSteps gives a pipe the steps that ShowNextSteps draws, because they prevent a second cluster.
func (r *Recovery) logNextSteps() {
	if logging.ConsoleOf(r.Log()) != nil {
		return
	}
	for _, step := range r.found.rejoin {
		logrole.LogHint(r.Log(), logrus.WarnLevel, step)
	}
}
