package snapshots

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrUnconfirmed is why a new host uploads nothing at first. If it has its recipient or its bucket from the cluster's
// settings in etcd, anyone who can write there may have given it an earlier version, with a destination that must no
// longer get snapshots. So it waits for signed reports of other hosts which list its member, and show no newer
// settings. clusterconf.Copy.IsConfirmedBy has the rule.
var ErrUnconfirmed = errors.New("this host is new, and no other member has confirmed yet that it has the cluster's latest settings, " +
	"which maintain does there within a minute")

// ConfirmUploads returns nil if this host may upload a snapshot. It asks the cluster of the last observation for up to the
// given time.
func ConfirmUploads(ctx context.Context, h *host.Host, o joiner.Observation, wait time.Duration) error {
	if !h.Settings().AwaitsConfirmation() {
		return nil
	}

	s, _ := joiner.StatusOf(h.Settings().Policy, o)
	own := h.Settings().Cluster.Copy
	members := o.Disk.Members
	if s.Quorum {
		members = s.Cluster.Members
	}

	warn := sync.OnceFunc(func() { h.Log().Warn("waiting to upload, because " + ErrUnconfirmed.Error()) })
	for end := time.Now().Add(wait); ; {
		var stored clusterconfstore.Contents
		if s.Quorum {
			stored, _ = h.SettingsStore(s.Cluster).Read(ctx, own) // without reports, only a cluster of one is confirmed
		}
		if len(members) > 0 && own.IsConfirmedBy(o.Disk.MemberID, members, stored.Reports) {
			return nil
		}
		if time.Now().After(end) || ctx.Err() != nil {
			return ErrUnconfirmed
		}
		warn()
		sleep.For(ctx, time.Second)
	}
}
