package config

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// The commands that hints name.
const (
	restartChanged = "elastic-etcd restart --all --if-changed"
	maintainStatus = "systemctl status elastic-etcd-maintain.timer elastic-etcd-maintain.service"
)

// Overview is the output of config show. docs/reference/json.md documents it.
type Overview struct {
	Generation uint64             `json:"generation"`
	Settings   clusterconf.Values `json:"settings"`
	Members    []MemberValues     `json:"members"`

	names     []clusterconf.Name // the rows of the text
	addresses screen.Addresses
}

// MemberValues are the values of one member's host.
type MemberValues struct {
	ID         joiner.ID `json:"id"`
	Name       string    `json:"name"`
	Generation uint64    `json:"generation"`
	// Settings is null if the host has published no valid report.
	Settings map[clusterconf.Name]clusterconf.HostValue `json:"settings"`
	// Report says whether Settings describe the etcd that runs now.
	Report clusterconf.Freshness `json:"report,omitempty"`
	// RunningQuota is from etcd itself, and zero if it is unknown.
	RunningQuota int64 `json:"running_quota,omitempty"`

	whyUnreported string
}

// Show returns the named settings or, without names, all that the cluster or a host sets. This host's values are read
// from its files, and the others' from their reports, which are compared with the running members.
func Show(ctx context.Context, own clusterconfexec.Member, names []clusterconf.Name) (Overview, error) {
	h := own.Host
	s, err := host.AwaitQuorum(ctx, h.Settings().Policy, h.Observe)
	if err != nil {
		return Overview{}, err
	}

	maintained := readMaintainedHosts(ctx, clusterconfexec.StoreOf(h, s.Cluster))
	stored, err := own.Read(ctx, s)
	if err != nil {
		return Overview{}, exit.NotNow(err)
	}
	return newOverview(s.Cluster.Members, stored, clusterconfexec.Processes(ctx, h, s), maintained, names), nil
}

func newOverview(members []joiner.Member, stored clusterconfstore.Contents, processes map[joiner.ID]clusterconf.Process,
	maintained maintainedHosts, names []clusterconf.Name,
) Overview {
	record := stored.Newest.Record
	o := Overview{Generation: record.Generation, Settings: clusterconf.Values{}, names: names}
	o.addresses = addressesOf(members)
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
		values := MemberValues{ID: m.ID, Name: m.Name, Generation: r.Generation, RunningQuota: processes[m.ID].Quota}
		if hasReported {
			values.Report = r.FreshnessFor(processes[m.ID])
			values.Settings = map[clusterconf.Name]clusterconf.HostValue{}
			for _, name := range o.names {
				values.Settings[name] = shownValue(r, name)
			}
		} else {
			values.whyUnreported = maintained.explain(stored, m.ID)
		}
		o.Members = append(o.Members, values)
	}

	return o
}

// shownValue does not attribute a default to a file. A host that sets either the mode or the retention of the compaction
// reports both as its own, because it then takes neither from the cluster.
func shownValue(r clusterconf.Report, name clusterconf.Name) clusterconf.HostValue {
	v := r.Of(name)
	isCompaction := name == clusterconf.CompactionMode || name == clusterconf.CompactionRetention
	if isCompaction && r.Settings[name].Value == "" {
		v.Source = clusterconf.FromDefault
		v.Place = ""
	}
	return v
}

// row is what the text says about one setting on a host.
type row struct{ value, source, variable string }

func (m MemberValues) awaitsRestart() bool {
	return len(clusterconf.Report{Settings: m.Settings}.AwaitingRestart()) > 0
}

func (m MemberValues) rowOf(show valueFormat, name clusterconf.Name) row {
	v := m.Settings[name]
	r := row{value: cmp.Or(show(name, v.Value), "-"), source: strings.TrimSuffix(string(v.Source)+": "+v.Place, ": ")}
	r.variable = asVariable(name, v.Value)
	if line := v.Replaces; line.Value != "" {
		r.source += fmt.Sprintf(", in place of %s in %s", show(name, line.Value), line.Place)
	}
	if v.AwaitsRestart {
		r.source += ", awaits a restart"
	}

	running := clusterconf.Process{Quota: m.RunningQuota}
	isMeasured := name == clusterconf.Quota && running.Quota != 0
	switch {
	case isMeasured && running.ContradictsQuota(v.Value):
		r.source = fmt.Sprintf("the running etcd, but the host has reported %s from %s", r.value, r.source)
		quota := strconv.FormatInt(running.Quota, 10)
		r.value, r.variable = show(name, quota), asVariable(name, quota)
	case isMeasured:
	case m.Report == clusterconf.Stale || m.Report == clusterconf.MemberDown:
		r.source += ", may be out of date"
	case m.Report == clusterconf.Unverifiable && name.IsEtcds():
		r.source += ", not confirmed for the running etcd"
	}

	return r
}
