package risk

// This file has no rule. It predicts the facts after a change of the cluster's settings, so that the rules can judge it.

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// changeTimeout limits GatherForChange.
const changeTimeout = 5 * time.Second

// GatherForChange is the part of Gather that the rules compare with settings. It does not wait for the destination of the
// snapshots, which the change may be about to repair. The caller must fill in Settings.
func GatherForChange(ctx context.Context, h *host.Host, s joiner.Status) Facts {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()

	g := &gathering{facts: Facts{
		Now:          time.Now(),
		Status:       s,
		Unit:         h.Settings().Policy.Unit,
		UsesToken:    h.Settings().Sources.HasToken,
		HealthSample: map[joiner.ID]etcdapi.HealthSample{},
		ClockAhead:   map[joiner.ID]time.Duration{},
		AnswerTime:   map[joiner.ID]time.Duration{},
		RoundTrip:    map[joiner.ID]time.Duration{},
	}}
	g.facts.FixedList = FixedListOf(h.Settings(), joiner.Observation{})

	g.readMembers(ctx, h.Client(), s)
	g.reads.Go(func() { g.readPatroni(ctx, h.Client(), h.Options().Root, s) })
	g.reads.Go(func() {
		infos, _ := hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID))
		g.add(func(f *Facts) { f.HostInfo = infos })
	})

	return g.await(ctx)
}

// AddedBy returns the risks that Find would report after a change, and does not report now. That includes a risk that
// remains with other figures, or becomes more urgent. For ofSetup, see clusterconf.Change.ReportAfter.
func AddedBy(f Facts, change clusterconf.Change, ofSetup clusterconf.Values) []Risk {
	present := Find(f)
	return slices.DeleteFunc(Find(f.after(change, ofSetup)), func(r Risk) bool {
		return slices.ContainsFunc(present, func(p Risk) bool {
			isNoWorse := r.Urgency == p.Urgency || r.Urgency == Advice || p.Urgency == Now
			return p.Text == r.Text && isNoWorse
		})
	})
}

// after returns the facts as they will be once all hosts have the change.
func (f Facts) after(change clusterconf.Change, ofSetup clusterconf.Values) Facts {
	members := slices.Clone(f.Status.Cluster.Members)
	reports := maps.Clone(f.Settings.Reports)
	infos := map[joiner.ID]hostinfo.Info{}
	for i, m := range members {
		before, hasReported := reports[m.ID]
		after := change.ReportAfter(before, ofSetup)
		if hasReported {
			reports[m.ID] = after
		}

		if quota := after.Of(clusterconf.Quota); quota != before.Of(clusterconf.Quota) {
			members[i].Details.DBQuota = quota.Number()
		}

		info := f.HostInfo[m.ID]
		info.Host = hostAfter(f.hostInfoOf(m.ID), before, after)
		infos[m.ID] = info
	}

	record := f.Settings.Record
	record.Values = change.Apply(record.Values)
	f.Settings = NewSettingsFacts(record, members, reports)
	f.Status.Cluster.Members = members
	f.HostInfo = infos
	f.OwnHostInfo = nil
	return f
}

// hostAfter updates the host info for the settings in which two reports differ.
func hostAfter(h hostinfo.Host, before, after clusterconf.Report) hostinfo.Host {
	if v := after.Of(clusterconf.HeartbeatInterval); v != before.Of(clusterconf.HeartbeatInterval) {
		h.HeartbeatMillis = uint32(v.Number())
	}
	if v := after.Of(clusterconf.ElectionTimeout); v != before.Of(clusterconf.ElectionTimeout) {
		h.ElectionMillis = uint32(v.Number())
	}
	if v := after.Of(clusterconf.CompactionRetention); v != before.Of(clusterconf.CompactionRetention) {
		h.NeverCompacts = v.Value == "0"
	}
	return h
}
