package render

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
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

// DownSteps says how to start members that are down while the cluster has a quorum, and else how to replace them.
// The step diagnose, which may be nil, comes between the two.
func DownSteps(s joiner.Status, host HostSetup, down []joiner.Member, diagnose advice.Advice) []advice.Advice {
	v := StatusScreen{Status: s, Extras: StatusExtras{Host: host}}
	refuses := func(m joiner.Member) bool { return m.Health.Refused }
	others := filter.Drop(down, func(m joiner.Member) bool { return m.ID == s.Self })
	steps := []advice.Advice{
		v.startEtcd(filter.Keep(down, refuses)),
		v.startHosts(filter.Drop(down, refuses)),
		diagnose,
		v.replaceHosts(others),
	}
	return filter.Drop(steps, func(step advice.Advice) bool { return step == nil })
}

func (ss StatusScreen) names(members []joiner.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, nameCell(ss.Status, m).Text)
	}
	return format.List(names)
}

func (ss StatusScreen) startEtcd(members []joiner.Member) advice.Advice {
	switch unit := ss.Extras.Host.Unit; {
	case len(members) == 0:
		return nil
	case unit == "":
		return advice.Of("start etcd on %s.", ss.names(members))
	default:
		return advice.Of("start etcd on %s: `systemctl start %s`", ss.names(members), unit)
	}
}

func (ss StatusScreen) startHosts(members []joiner.Member) advice.Advice {
	if len(members) == 0 {
		return nil
	}

	subject := "it is"
	if len(members) > 1 {
		subject = "they are"
	}
	return advice.Of("start %s. If %s on, check etcd there, the network and the firewall.", ss.names(members), subject)
}

// replaceHosts returns the step for members whose hosts may be lost. Its setup command keeps those hosts in --hosts,
// because the length of that list is the size of the cluster. The new host then finds the cluster full, and removes a
// dead member.
func (ss StatusScreen) replaceHosts(lost []joiner.Member) advice.Advice {
	if len(lost) == 0 {
		return nil
	}

	condition := "if a host is lost for good"
	if len(lost) == 1 {
		condition = "if " + ss.names(lost) + " is lost for good"
	}

	s, host := ss.Status, ss.Extras.Host
	switch {
	case host.InGroup:
		return advice.Of("%s, let the group launch a new host, which replaces it.", condition)
	case host.SecretFile == "":
		return advice.Of("%s, configure a new host like the members, without --new. It replaces the lost one.",
			condition)
	}

	size := cmp.Or(s.Cluster.Size, max(host.Size, s.Voters))
	return advice.Of("%s, replace it. Copy %s to a new host as etcd.secret, and run there: %s",
		condition, host.SecretFile, SetupLine(s.Cluster, size))
}

// SetupLine returns the command with which a new host that has the secret joins a cluster of the given size.
func SetupLine(c joiner.Cluster, size int) advice.Advice {
	return advice.Line(setupWithSecret + newHostFlags(c, size))
}
