package render

import (
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// HostSetup is how this host is configured. The advice for other hosts assumes that they are alike.
type HostSetup struct {
	Unit    string
	Size    int
	InGroup bool
	// SecretFile is empty unless that secret and a list of hosts are all that setup needs on a new host.
	SecretFile string
	// FullDisk is a directory of etcd whose disk has no room for a WAL file. It says nothing about other hosts.
	FullDisk string
}

// isDown reports whether neither this host nor the leader has any sign of a member.
func isDown(s joiner.Status, m joiner.Member) bool {
	h := m.Health
	nothingAnswers := h.Reached+h.Unclear+h.Stranger+h.Other == ""
	return s.Quorum && m.Started() && nothingAnswers && h.Stalled > 0 && !h.Receiving
}

// downText describes a member that is down. It says for how long only if the cluster's down-since record knows, because
// this run has watched the member for just a few seconds.
func downText(m joiner.Member) string {
	text := "down"
	if h := m.Health; h.Recorded > h.Stalled {
		text += " for " + roughDuration(time.Duration(h.Recorded))
	}
	if m.Health.Refused {
		text += ", refuses connections"
	}
	return strings.Join(append(slices.Clone(m.Alarms), text), ", ")
}

func roughDuration(d time.Duration) string {
	if d < time.Hour {
		return d.Truncate(time.Second).String()
	}
	return RoughAge(d)
}

// SetupLine returns the command with which a new host that has the secret joins a cluster of the given size.
func SetupLine(c joiner.Cluster, size int) advice.Advice {
	return advice.Line(setupWithSecret + newHostFlags(c, size))
}
