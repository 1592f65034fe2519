package maintain

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/exit"
)

// renewCertificates needs neither a quorum nor a running etcd.
func renewCertificates(_ context.Context, r *Run) (err error) {
	certs := r.Host.Settings.Certs
	if certs == nil {
		return nil
	}
	due := certs.Due(time.Now())
	if len(due) > 0 && !r.DryRun {
		if due, err = certs.Renew(time.Now()); err != nil {
			return exit.Refused(err) // even a full disk: the unit must fail before the certificates expire
		}
	}
	for _, renewal := range due {
		r.Did("renew %s: %s", certs.Dir.Path(renewal.File), renewal.Why)
	}
	return nil
}
