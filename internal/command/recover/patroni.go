package recover

import (
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/elections"
)

// warnOfPatroni shows what the recovery will write to Patroni's keys, according to the database. The start of etcd makes
// the writes, for which it also reads the WAL, and logs them again.
func (r *Recovery) warnOfPatroni() {
	if r.seen.Member != r.plan.Chosen.Member {
		return
	}
	var plan elections.Plan
	_ = datadir.EachDatabase(r.Settings.Policy.DataDir, time.Now(), plan.Read) // a damaged database makes the plan fail anyway
	for _, warning := range plan.Warnings() {
		r.warnOnce(warning)
	}
}
