package host

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// trustedRecords returns which records of silence count. With a secret, only signed ones do.
func trustedRecords(s settings.Settings) etcdapi.Records {
	if s.Secret || s.CAs != nil {
		return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Keys: s.CAs.SilenceKeys()}}
	}
	return etcdapi.Records{SilenceTrust: joiner.SilenceTrust{Unsigned: s.TrustsUnsigned}, IfAuthIsOff: true}
}

// silenceRetry is how long a run writes no record after one was not written. Each attempt costs
// log entries.
const silenceRetry = 30 * time.Second

// KeepSilences implements joiner.SilenceKeeper. A failure only costs a later command its wait.
func (h *Host) KeepSilences(ctx context.Context, u joiner.SilenceUpkeep) {
	if time.Since(h.unrecorded) < silenceRetry {
		return
	}
	var errs []error
	for _, f := range u.Delete {
		errs = append(errs, h.API.ForgetSilence(ctx, u.Cluster, f))
	}
	for _, s := range u.Write {
		written, err := h.API.RecordSilence(ctx, s)
		if !written && !errors.Is(err, etcdapi.ErrRecordsIgnored) {
			h.unrecorded, errs = time.Now(), append(errs, err)
		}
	}
	if err := errors.Join(errs...); err != nil {
		h.unrecorded = time.Now()
		h.Reporter.Log.Debugf("the records of silence are not up to date: %v", err)
	}
}
