package host

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// trustedRecords returns which down-since timestamps this host trusts. These are keys in etcd that record since when a
// member has been unreachable. With a secret, the host trusts only those that are signed.
func trustedRecords(s settings.Settings) etcdapi.Records {
	if s.Secret || s.CAs != nil {
		return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Keys: s.CAs.DownSinceKeys()}}
	}
	return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Unsigned: s.TrustsUnsigned}, IfAuthIsOff: true}
}

// downSinceRetry is how long a run waits after a failed write of a down-since timestamp before it tries again. Each
// attempt adds entries to the raft log.
const downSinceRetry = 30 * time.Second

// KeepSilences writes and deletes the down-since timestamps of unreachable members. It implements
// joiner.SilenceKeeper. If it fails, the only effect is that a later command has to watch the member for the whole of
// --dead-after.
func (h *Host) KeepSilences(ctx context.Context, u joiner.SilenceUpkeep) {
	if time.Since(h.downSinceFailedAt) < downSinceRetry {
		return
	}
	var errs []error
	for _, f := range u.Delete {
		errs = append(errs, h.API.ForgetSilence(ctx, u.Cluster, f))
	}
	for _, s := range u.Write {
		written, err := h.API.RecordSilence(ctx, s)
		if !written && !errors.Is(err, etcdapi.ErrRecordsIgnored) {
			h.downSinceFailedAt, errs = time.Now(), append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		h.downSinceFailedAt = time.Now()
		h.Reporter.Log.Debugf("the down-since timestamps of unreachable members are not up to date: %v", err)
	}
}
