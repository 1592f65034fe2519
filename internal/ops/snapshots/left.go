package snapshots

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Service is the unit that the daily timer starts.
const Service = "elastic-etcd-snapshot.service"

// HasLeft reports whether this host was a member, and is none now. The parameter hasStarted says that it has started
// etcd before, which distinguishes a former member whose data was deleted from a machine that only makes backups. If it
// cannot be sure, it returns false, so that a backup fails visibly instead of being skipped unnoticed.
func HasLeft(ctx context.Context, h *host.Host, hasStarted bool) bool {
	d, err := h.ReadDisk()
	if err != nil || d.Running { // a removed etcd exits
		return false
	}
	return hasLeft(d, hasStarted, func() joiner.Status {
		s, _, _ := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe) // an error leaves it without a quorum
		return s
	})
}

// hasLeft asks the cluster only if the data does not tell, because a former member may have lost its access.
func hasLeft(d joiner.Disk, hasStarted bool, ask func() joiner.Status) bool {
	switch {
	case d.Removed || d.Departure != nil:
		return true
	case d.State != joiner.DiskData && !hasStarted:
		return false
	}

	s := ask()
	if !s.Quorum {
		return d.RemovalLogged
	}

	isUnlistedWithoutData := s.Data == joiner.OwnNone && s.Self == 0
	return s.Data == joiner.OwnRemoved || isUnlistedWithoutData
}

// Skip takes the place of Run on a host that has left. It removes the metric, whose age would raise an alert.
func (j *Job) Skip() error {
	logrole.Message.Log(j.Log, logrus.InfoLevel,
		advice.Of("no snapshot was saved, because this host has left its cluster; to save one anyway, run: "+
			"`elastic-etcd snapshot save`"))
	if j.MetricsDir == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(j.MetricsDir, MetricsFile))
}
