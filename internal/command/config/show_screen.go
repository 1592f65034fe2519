package config

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Draw implements screen.Drawer. A setting on which the hosts agree takes one row, and any other gets a table of its own.
func (o Overview) Draw(p *screen.Page) {
	p.ShowAddresses(o.addresses)
	const nothingSet = "Nothing has been set for the cluster."
	if len(o.names) == 0 {
		p.Text(nothingSet)
	} else if o.Generation == 0 {
		p.Details(func() { p.Text(nothingSet) })
	}

	if o.Generation > 0 {
		drawGeneration(p, o.Generation)
	}

	common := screen.Table{Columns: []screen.Column{
		{Heading: "SETTING"}, {Heading: "VALUE"}, {Heading: "SOURCE"}, {Heading: "VARIABLE", IsDetail: true},
	}}
	var differing []clusterconf.Name
	byFlag := func(a, b clusterconf.Name) int { return cmp.Compare(a.Flag(), b.Flag()) }
	for _, name := range slices.SortedFunc(slices.Values(o.names), byFlag) {
		if r, isCommon := o.commonRow(name); isCommon {
			common.Rows = append(common.Rows, r.cells(name.Flag()))
		} else {
			differing = append(differing, name)
		}
	}

	if len(common.Rows) > 0 {
		p.Heading("The same on all hosts")
		p.Table(common)
	}

	for _, name := range differing {
		o.drawByHost(p, name)
	}

	p.Gap()
	for _, m := range o.Members {
		p.Warning(m.warning(o.Generation))
	}

	if slices.ContainsFunc(o.Members, MemberValues.awaitsRestart) {
		p.Text("To restart the members that await it, run:")
		p.Command(restartChanged)
	}
}

// commonRow returns the row that all hosts share, unless it would hide that the cluster has another value.
func (o Overview) commonRow(name clusterconf.Name) (_ row, isCommon bool) {
	var rows []row
	for _, m := range o.Members {
		ignoresCluster := o.Settings[name] != "" && o.Settings[name] != m.Settings[name].Value
		if m.Settings == nil || ignoresCluster {
			return row{}, false
		}

		if m.Report == clusterconf.MemberDown {
			m.Report = "" // one warning covers all its values
		}
		rows = append(rows, m.rowOf(o.formatOf(name), name))
	}

	if len(slices.Compact(rows)) != 1 {
		return row{}, false
	}

	return rows[0], true
}

func (o Overview) formatOf(name clusterconf.Name) valueFormat {
	values := []string{o.Settings[name]}
	for _, m := range o.Members {
		values = append(values, m.Settings[name].Value)
		if name == clusterconf.Quota {
			values = append(values, strconv.FormatInt(m.RunningQuota, 10))
		}
	}
	return formatFor(name, values...)
}

func (o Overview) drawByHost(p *screen.Page, name clusterconf.Name) {
	show := o.formatOf(name)
	if value := o.Settings[name]; value != "" {
		p.Heading(name.Flag() + ": " + show(name, value) + " for the cluster")
	} else {
		p.Heading(name.Flag() + ": not set for the cluster")
	}

	table := screen.Table{Columns: []screen.Column{{}, {}, {}, {IsDetail: true}}}
	for _, m := range o.Members {
		if m.Settings != nil {
			table.Rows = append(table.Rows, m.rowOf(show, name).cells(rolloutexec.HostName(m.Name, m.ID)))
		}
	}

	p.Table(table)
}

func (r row) cells(label string) []screen.Cell {
	return []screen.Cell{{Text: label}, {Text: r.value}, {Text: r.source}, {Text: r.variable}}
}

// warning says why a host's values may not be current. It is empty if they are.
func (m MemberValues) warning(generation uint64) advice.Warning {
	name := rolloutexec.HostName(m.Name, m.ID)
	switch {
	case m.Settings == nil:
		return advice.Warning{Text: name + " " + m.whyUnreported}
	case m.Report == clusterconf.MemberDown:
		return advice.Warning{Text: "the etcd of " + name + " is down, so its values are from its last report"}
	case m.Report == clusterconf.Stale:
		return advice.Warning{
			Text: name + " has not reported since its etcd restarted",
			Hint: advice.Of("if that lasts for more than a minute, run there: %s", advice.Line(maintainStatus)),
		}
	case m.Generation < generation:
		return advice.Warning{Text: name + " still has earlier settings, until maintain runs there"}
	}

	return advice.Warning{}
}
