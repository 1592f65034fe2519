package restore

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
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
	return Target{cluster, u.Scheme + "://" + u.Host}, nil
}

// checkInterval is the pause between two requests to a restored host that has not started yet.
const checkInterval = 500 * time.Millisecond

// Check returns an error unless the peer URL serves the cluster. It must precede Record, because a recorded target hides
// every other cluster from this host. A host without data waits for an answer, for up to --timeout.
func (t Target) Check(ctx context.Context, h *host.Host, d joiner.Disk) error {
	if d.ClusterID == t.Cluster {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, h.Settings().Timeout)
	defer cancel()

	seen := t.ask(ctx, h)
	if seen.Cluster == 0 && d.State != joiner.DiskFresh {
		return nil // Record refuses that data
	}

	silence := fmt.Errorf("no member answers at %s: %s", t.PeerURL, cmp.Or(seen.Error, "no etcd runs there"))
	if seen.Cluster == 0 {
		h.Log().Infof("waiting for cluster %s, because %v", t.Cluster, silence)
	}

	for seen.Cluster == 0 {
		sleep.For(ctx, checkInterval)
		if ctx.Err() != nil {
			return exit.NotNow(fmt.Errorf("nothing was changed, because %w", silence)).
				WithHintf("compare the URL with the line that restore has printed, start etcd on that host, and try again")
		}
		seen = t.ask(ctx, h)
	}

	if seen.Cluster != t.Cluster {
		return exit.Refused(fmt.Errorf("nothing was changed, because %s serves cluster %s, not %s", t.PeerURL, seen.Cluster, t.Cluster)).
			WithHintf("compare the ID and the URL with the line that restore has printed")
	}
	return nil
}

// ask returns what runs at the peer URL, or the zero value.
func (t Target) ask(ctx context.Context, h *host.Host) joiner.Sighting {
	for _, seen := range h.API().Probes.Survey(ctx, nil, etcdapi.Where{Peers: []string{t.PeerURL}}) {
		if seen.URL == t.PeerURL {
			return seen
		}
	}
	return joiner.Sighting{}
}

// Record makes the next start of etcd join the target, whatever the sources of members say. It does nothing if this
// host has joined already.
func (t Target) Record(s settings.Settings, d joiner.Disk) error {
	switch {
	case d.ClusterID == t.Cluster:
		return nil
	case d.State != joiner.DiskFresh:
		return exit.Refused(fmt.Errorf("%q still has data from before the restore, which may be newer than the snapshot", s.Policy.DataDir)).
			WithHintf("archive it, and then run this command again: %s", s.Policy.RepairForRestore(t.Cluster))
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

	if err == nil {
		return nil
	}

	state, _ := t.Manager.State(ctx, t.Name) // without it, plan tells the cause
	if refusal, isEnd := logging.ParseEnd(state.Status); isEnd && refusal.Reason != "" {
		refusal.Exit = joiner.ExitNotNow
		return exit.OfPlanWithReason(refusal).WithHintf("%s, and run this command again", cmp.Or(refusal.Hint, "remove that cause"))
	}
	return exit.NotNow(err).WithHintf("to see why, run: `elastic-etcd plan`")
}
