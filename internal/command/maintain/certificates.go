package maintain

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/clocks"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// renewCertificates renews the certificates that are due. It needs neither a quorum nor a running etcd. If the clocks
// of the other members contradict this host's clock, it uses their time.
func renewCertificates(ctx context.Context, r *Run) (err error) {
	certs := r.Host.Settings.Certs
	if certs == nil {
		return nil
	}
	var clock clocks.Clock
	if confirmed := certs.AtConfirmedTime(); len(confirmed.Due(time.Now())) > 0 {
		o, _ := r.observation() // if no members are known, this host's clock is used
		clock = clocks.Compare(ctx, r.Host.Settings.CAs, r.Host.Settings.Policy.PeerURLs, o.Disk.Members)
		if clock.Known {
			certs = &confirmed
		}
	}
	due := certs.Due(clock.Now())
	if len(due) > 0 && !r.DryRun {
		if due, err = certs.Renew(clock.Now()); err != nil {
			return exit.Refused(err) // not a temporary error, even for a full disk: the unit must fail, so that the operator notices before the certificates expire
		}
	}
	for _, renewal := range due {
		r.RecordAction("renew %s: %s", certs.Dir.Path(renewal.File), renewal.Why)
	}
	return clock.Err()
}
