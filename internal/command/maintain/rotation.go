package maintain

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// followRotation chooses the secret for renewCertificates, which reports what follows from that.
// It also records the secrets that are dropped.
func followRotation(ctx context.Context, r *Run) error {
	choice := r.Host.ChooseSecret(ctx, func() joiner.Observation {
		o, _ := r.look() // without members, nothing changes
		return o
	})
	unrecorded := recordDropped(ctx, r)
	switch {
	case choice.Early != "" && r.Host.Settings.CAs.ByID(choice.Signs) == nil:
		return exit.Refused(errors.New(choice.Early))
	case choice.Waits != "":
		return exit.NotNow(errors.New(choice.Waits))
	}
	return unrecorded
}
