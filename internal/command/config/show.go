package config

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/sttts/elastic-etcd/internal/ops/configure"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/confstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Overview is the output of config show. docs/reference/json.md documents it.
type Overview struct {
	Generation uint64             `json:"generation"`
	Settings   clusterconf.Values `json:"settings"`
	Members    []MemberValues     `json:"members"`

	names []clusterconf.Name // the rows of the text
}

// MemberValues are the values of one member's host.
type MemberValues struct {
	ID         joiner.ID `json:"id"`
	Name       string    `json:"name"`
	Generation uint64    `json:"generation"`
	// Settings is null if the host has published no valid report.
	Settings map[clusterconf.Name]clusterconf.HostValue `json:"settings"`

	whyUnreported string
}

// Show returns the named settings or, without names, all that the cluster or a host sets. This host's values are read
// from its files, and the others' from their reports, which may be a minute old. version is that of this program.
func Show(ctx context.Context, own configure.Member, version string, names []clusterconf.Name) (Overview, error) {
	h := own.Host
	s, err := host.AwaitQuorum(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return Overview{}, err
	}

	releases := readReleases(ctx, configure.StoreOf(h, s.Cluster), version)
	stored, err := own.Read(ctx, s)
	if err != nil {
		return Overview{}, exit.NotNow(err)
	}
	return newOverview(s.Cluster.Members, stored, releases, names), nil
}

func newOverview(members []joiner.Member, stored confstore.Contents, releases releases, names []clusterconf.Name) Overview {
	record := stored.Newest.Record
	o := Overview{Generation: record.Generation, Settings: clusterconf.Values{}, names: names}
	if len(names) == 0 {
		o.names = record.Values.Names()
		for _, r := range stored.Reports {
			o.names = slices.AppendSeq(o.names, maps.Keys(r.Settings))
		}
		slices.Sort(o.names)
		o.names = slices.Compact(o.names)
	}

	maps.Copy(o.Settings, record.Values)
	maps.DeleteFunc(o.Settings, func(name clusterconf.Name, _ string) bool { return !slices.Contains(o.names, name) })

	for _, m := range rollout.ByName(members) {
		r, hasReported := stored.Reports[m.ID]
		values := MemberValues{ID: m.ID, Name: m.Name, Generation: r.Generation}
		if hasReported {
			values.Settings = map[clusterconf.Name]clusterconf.HostValue{}
			for _, name := range o.names {
				values.Settings[name] = r.Of(name)
			}
		} else {
			values.whyUnreported = releases.explain(stored, m.ID)
		}
		o.Members = append(o.Members, values)
	}
	return o
}

// WriteText prints each setting with the cluster's value, and below it the hosts that have the same value and source in one row.
func (o Overview) WriteText(w io.Writer) error {
	var b strings.Builder
	if o.Generation == 0 {
		b.WriteString("Nothing has been set for the cluster.\n")
	} else {
		fmt.Fprintf(&b, "generation %d of the cluster's settings\n", o.Generation)
	}

	for _, name := range o.names {
		fmt.Fprintf(&b, "\n%s: %s\n", format.Printable(string(name)), format.Printable(cmp.Or(display(name, o.Settings[name]), "not set for the cluster")))
		o.writeRows(&b, name)
	}

	for _, m := range o.Members {
		switch {
		case m.Settings == nil:
			fmt.Fprintf(&b, "\nhost %q %s\n", m.Name, m.whyUnreported)
		case m.Generation < o.Generation:
			fmt.Fprintf(&b, "\nhost %q still has generation %d, until maintain runs there\n", m.Name, m.Generation)
		}
	}

	awaitsRestart := func(m MemberValues) bool { return len(clusterconf.Report{Settings: m.Settings}.AwaitingRestart()) > 0 }
	if slices.ContainsFunc(o.Members, awaitsRestart) {
		b.WriteString("\nTo restart the members that await it, run: elastic-etcd restart --all --if-changed\n")
	}

	_, err := io.WriteString(w, b.String())
	return err
}

func (o Overview) writeRows(w io.Writer, name clusterconf.Name) {
	var rows []clusterconf.HostValue
	hosts := map[clusterconf.HostValue][]string{}
	for _, m := range o.Members {
		v, hasReported := m.Settings[name]
		if !hasReported {
			continue
		}
		if hosts[v] == nil {
			rows = append(rows, v)
		}
		hosts[v] = append(hosts[v], strconv.Quote(m.Name))
	}

	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, v := range rows {
		who := strings.Join(hosts[v], " ")
		if len(hosts[v]) == len(o.Members) {
			who = "all hosts"
		}
		source := strings.TrimSuffix(string(v.Source)+": "+v.Place, ": ")
		if v.AwaitsRestart {
			source += ", awaits a restart"
		}
		format.Row(t, who, cmp.Or(display(name, v.Value), "-"), source)
	}
	t.Flush()
}
