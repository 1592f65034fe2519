package render

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// memberTable lists the members. Versions and peer URLs are details, unless they add something.
func memberTable(s joiner.Status, expired []joiner.ID, now time.Time) screen.Table {
	c := s.Cluster
	hasMixedVersions := len(runningReleases(c)) > 1
	needsURLs := slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return !showsAddress(m) })

	t := screen.Table{Columns: []screen.Column{
		{Heading: "NAME"}, {Heading: "ROLE"}, {Heading: "ETCD", IsDetail: !hasMixedVersions}, {Heading: "HEALTH"},
		{Heading: "DATABASE", IsOptional: true}, {Heading: "MEMBER", IsDetail: true}, {Heading: "IN USE", IsDetail: true},
		{Heading: "CERTIFICATE", IsDetail: true}, {Heading: "STATE", IsDetail: true},
		{Heading: "PEER URLS", IsOptional: true, IsDetail: !needsURLs},
	}}
	for _, m := range rollout.ByName(c.Members) {
		health := healthCell(s, m)
		if slices.Contains(expired, m.ID) {
			health = screen.Cell{Text: "certificate expired", Style: screen.Bad}
		}
		var inUse, validity screen.Cell
		if d := m.Details; d.DBInUse > 0 {
			inUse.Text = format.Bytes(d.DBInUse)
		}
		if ends := m.Details.CertificateEnds; !ends.IsZero() {
			validity.Text = Validity(ends, now)
		}

		row := []screen.Cell{
			nameCell(s, m), {Text: role(c, m)}, {Text: versionText(m)}, health, databaseCell(m.Details), {Text: m.ID.String()},
			inUse, validity, {Text: Condition(s, m)}, {Text: strings.Join(m.PeerURLs, " ")},
		}
		t.Rows = append(t.Rows, row)
	}

	return t
}

// clusterVersion hides the 3.0 that a new cluster reports until all of its initial members have started.
func clusterVersion(c joiner.Cluster) string {
	isPlaceholder := c.Version.Major == 3 && c.Version.Minor == 0
	if running := runningReleases(c); isPlaceholder && len(running) > 0 {
		return strings.Join(running, " and ")
	}
	return c.Version.String()
}

// runningReleases returns the distinct releases of etcd that the members report.
func runningReleases(c joiner.Cluster) (releases []string) {
	for _, m := range c.Members {
		if release := m.Details.Version; release != "" && !slices.Contains(releases, release) {
			releases = append(releases, release)
		}
	}
	return releases
}

// showsAddress reports whether the name of a member on the screen has its address.
func showsAddress(m joiner.Member) bool {
	return format.IsMachineID(m.Name) || slices.ContainsFunc(m.PeerURLs, func(raw string) bool {
		u, err := url.Parse(raw)
		return err == nil && u.Hostname() == m.Name
	})
}

func nameCell(s joiner.Status, m joiner.Member) screen.Cell {
	name := MemberName(s.Cluster, m.ID)
	if m.ID == s.Self {
		name += " (this host)"
	}
	return screen.Cell{Text: name}
}

func healthCell(s joiner.Status, m joiner.Member) screen.Cell {
	m = withoutGoErrors(m)
	unapplied, _ := m.Details.Unapplied()
	answers := m.Health.Reached != ""
	isCaughtUp := s.Quorum && s.IsHealthy(m) && unapplied < manyUnapplied

	switch {
	case differs(s, m):
		return screen.Cell{Text: "data differs", Style: screen.Bad}
	case answers && isCaughtUp && len(m.Alarms) == 0:
		return screen.Cell{Text: "ok", Style: screen.Good}
	case answers && isCaughtUp:
		return screen.Cell{Text: "alarm " + strings.Join(m.Alarms, ", "), Style: screen.Bad}
	case answers || isCaughtUp || m.Learner:
		return screen.Cell{Text: Condition(s, m), Style: screen.Caution}
	case isDown(s, m):
		return screen.Cell{Text: downText(m), Style: screen.Bad}
	}

	return screen.Cell{Text: Condition(s, m), Style: screen.Bad}
}

// withoutGoErrors returns the member as a screen describes it. The details have the whole error.
func withoutGoErrors(m joiner.Member) joiner.Member {
	if reason := m.Health.TLSReason; reason != "" {
		m.Health.Unclear = "TLS fails: " + reason
	}
	return m
}

func databaseCell(d joiner.Details) screen.Cell {
	switch {
	case d.DBSize == 0:
		return screen.Cell{}
	case d.DBQuota <= 0:
		return screen.Cell{Text: format.Bytes(d.DBSize)}
	}
	return screen.Cell{Text: format.Bytes(d.DBSize) + " of " + format.Bytes(d.DBQuota)}
}
