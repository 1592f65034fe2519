package maintain

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// chooseSecret chooses the secret that renewCertificates signs with. If the choice changes, renewCertificates renews
// the certificates and reports that. chooseSecret also records which secrets a rotation has dropped.
func chooseSecret(ctx context.Context, r *Run) error {
	choice := r.Host.Secrets().Choose(ctx, func() joiner.Observation {
		o, _ := r.observation() // if no members are known, nothing changes
		return o
	})
	recordErr := recordDropped(ctx, r)
	switch {
	case choice.TooEarlyWarning != "" && r.Host.Settings.CAs.ByID(choice.Signs) == nil:
		return exit.Refused(errors.New(choice.TooEarlyWarning))
	case choice.WaitReason != "":
		return exit.NotNow(errors.New(choice.WaitReason))
	}
	return recordErr
}
