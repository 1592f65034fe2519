package render

import (
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/joiner"
)

func dataDirText(r decisionlog.Report) string {
	d := r.Observation.Disk
	text := fmt.Sprintf("%q: %s", r.Policy.DataDir, d.State)
	if d.State == joiner.DiskData {
		text += " of " + dataOwner(r.Observation)
	}

	if d.Detail != "" {
		text += ", " + d.Detail
	}

	switch {
	case d.Running:
		text += ", in use by a running etcd"
	case d.Record != nil && !d.Record.Spent:
		text += ", with a bootstrap record, and etcd has never run"
	case d.Record != nil:
		text += ", with a bootstrap record that is already used"
	}

	return text
}

func discoveryText(d joiner.Discovery) string {
	switch {
	case d.Error != "":
		return SourceName(d) + ": " + d.Error
	case d.Missing:
		return d.Name() + ": unknown to the discovery service"
	case d.Invalid != "":
		return SourceName(d) + ": " + d.Invalid
	case d.Listed():
		return fmt.Sprintf("%s: %d listed", SourceName(d), len(d.Entries))
	}
	return fmt.Sprintf("%s: %d registered, size %d", SourceName(d), len(d.Entries), d.Size)
}

// SourceName names the source of a discovery result, without revealing the whole token.
func SourceName(d joiner.Discovery) string {
	if d.Source != "" {
		return joiner.SourceName(d.Source)
	}
	return joiner.ShownToken(d.Token)
}

// ClusterText describes a cluster in one line, with the address that reported it.
func ClusterText(c joiner.Cluster) string {
	text := fmt.Sprintf("%s, version %s, leader %s, reported by %s", c.ID, clusterVersion(c), c.Leader, c.From)
	if c.ProgressUnknown != "" {
		text += "; the leader's progress is not known: " + c.ProgressUnknown
	}
	return text
}

// HealthText describes a member in one cell, as this host and the leader see it.
func HealthText(c joiner.Cluster, m joiner.Member) string {
	h := m.Health
	parts := []string{}
	if m.Learner {
		parts = append(parts, "learner")
	}

	if !m.Started() {
		parts = append(parts, "never started")
	}

	switch {
	case h.Reached != "":
		parts = append(parts, "answers at "+h.Reached)
	case h.IsDisplaced():
		parts = append(parts, "unreachable for "+h.Unreachable.Round().String(), "another server has its address: "+h.Stranger)
	case h.Unclear != "":
		parts = append(parts, "gives an unclear answer: "+h.Unclear)
	default:
		parts = append(parts, "unreachable for "+h.Unreachable.Round().String())
	}

	switch {
	case c.ProgressUnknown != "" && h.QuorumConfirmed:
		parts = append(parts, "with a quorum")
	case c.ProgressUnknown != "" && h.Reached != "":
		parts = append(parts, "without a quorum")
	case c.ProgressUnknown != "":
	default:
		parts = append(parts, matchText(h))
	}

	return strings.Join(parts, ", ")
}

// matchText describes the replication state of a member, with its raft match index.
func matchText(h joiner.Health) string {
	match := fmt.Sprintf("match %d", h.Match)
	switch text := replicationState(h); {
	case text == "":
		return match
	case h.Recorded > h.Stalled:
		return fmt.Sprintf("%s%s (%s)", text, downSinceText(h), match)
	case h.Stalled > 0:
		return fmt.Sprintf("%s for %s (%s)", text, h.Stalled.Round(), match)
	default:
		return fmt.Sprintf("%s (%s)", text, match)
	}
}

func hintText(h joiner.Hint) string {
	if h.Error != "" {
		return joiner.SourceName(h.Source) + ": " + h.Error
	}
	return fmt.Sprintf("%s: %s", joiner.SourceName(h.Source), strings.Join(append(append([]string(nil), h.PeerURLs...), h.ClientURLs...), " "))
}

// DiscoveryWithToken describes a discovery result in one line. Unlike plans and logs, it shows the
// whole token, so it is only for a user who has just given that token.
func DiscoveryWithToken(d joiner.Discovery) string {
	return strings.Replace(discoveryText(d), joiner.ShownToken(d.Token), d.Token, 1)
}

// downSinceText says how long a member's log has been stalled, if the down-since timestamp in the cluster goes back
// further than this host's own observation.
func downSinceText(h joiner.Health) string {
	if h.Recorded <= h.Stalled {
		return ""
	}
	return fmt.Sprintf(" for %s according to the cluster's down-since record", time.Duration(h.Recorded).Truncate(time.Second))
}
