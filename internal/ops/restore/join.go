package restore

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Target is a restored cluster that another host is to join.
type Target struct {
	Cluster joiner.ID
	PeerURL string
}

// ParseTarget reads the value of repair --join.
func ParseTarget(text string) (Target, error) {
	id, peerURL, _ := strings.Cut(text, "=")
	cluster, _ := joiner.ParseID(id)
	u, err := url.Parse(peerURL)

	isPeerURL := err == nil && u.Port() != "" && slices.Contains([]string{"http", "https"}, u.Scheme)
	if cluster == 0 || !isPeerURL {
		return Target{}, exit.Usagef("--join=%q is not the ID of a cluster and a peer URL, as elastic-etcd restore prints them", text)
	}
	return Target{cluster, peerURL}, nil
}

// Record makes the next start of etcd join the target, whatever the sources of members say. It does nothing if this
// host has joined already.
func (t Target) Record(s settings.Settings, d joiner.Disk) error {
	switch {
	case d.ClusterID == t.Cluster:
		return nil
	case d.State != joiner.DiskFresh:
		return exit.Refused(fmt.Errorf("%q still has data from before the restore, which may be newer than the snapshot", s.Policy.DataDir)).
			WithHintf("move it away, and then run this command again: `systemctl stop %s && %s`",
				cmp.Or(s.Policy.Unit, "etcd"), advice.Shell(s.Policy.MoveAway("old")))
	case s.PeersFile() == "":
		return exit.Usagef("--join needs a directory for its record, but --history-dir is off").About("history-dir")
	}

	record := s.PeersFile().Read()
	record.Cluster = t.Cluster
	record.Restored = true
	record.Size = max(s.Policy.Size, 0)
	record.Source = s.Sources.Digest
	record.Listed = s.Sources.Listed
	record.Unlisted = []string{t.PeerURL}

	if err := s.PeersFile().Save(record); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// StartToJoin enables and starts etcd's unit. It first ends a start that is waiting with the former sources.
func StartToJoin(ctx context.Context, t *etcdunit.Target, d joiner.Disk) error {
	u, err := t.Manager.Unit(ctx, t.Name)
	if err == nil && d.State == joiner.DiskFresh && u.MainPID == 0 {
		err = t.Manager.StopAndWait(ctx, t.Name)
	}

	if err == nil {
		_ = t.Manager.Enable(ctx, t.Name) // doctor reports a unit that stays disabled
		err = t.Manager.Start(ctx, t.Name)
	}

	if err != nil {
		return exit.NotNow(err).WithHintf("to see why, run: `elastic-etcd plan`")
	}
	return nil
}
