package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// A host's sources of members go stale as the cluster grows and hosts are replaced. A member finds the others through its
// data, so it also records their addresses outside of the data directory, in case it loses that.
//
// By then, a recorded address may belong to another cluster. So the host first asks the peer port, which never gets the
// password, for its cluster ID. Only if that is the recorded ID does the address count like a configured one.

// RecordPeers saves the members of an observation, and where a running etcd has its data. A failure is only a warning.
func (h *Host) RecordPeers(o joiner.Observation) {
	s := h.Settings()
	d := o.Disk
	if !o.IsMember() || len(d.Members) == 0 {
		return
	}

	if d.Running {
		if err := s.StartFile().SaveRunning(s.Policy.DataDir, s.Policy.WALDir); err != nil {
			h.Log().Warnf("the data directory is not recorded, so a wrong one would look like a lost disk: %v", err)
		}
	}

	record := withMembersOf(d, s, nil)
	status, _ := joiner.StatusOf(s.Policy, o)
	record.HasRoom = len(record.Members) < cmp.Or(status.Cluster.Size, s.Policy.Size)
	if s.EtcdVersion != "" {
		record.ConfiguredEtcd = s.EtcdVersion
		record.RunningEtcd = cmp.Or(status.Own().Details.Version, s.LastRunningEtcd())
	}

	if err := s.PeersFile().Save(record); err != nil {
		h.Log().Warnf("the members' addresses were not recorded: %v", err)
	}
}

// withMembersOf returns a record of peerURLs and of the other members in this host's data, which no server can forge.
func withMembersOf(d joiner.Disk, s settings.Settings, peerURLs []string) statedir.Peers {
	for _, m := range d.Members {
		// On a clone, the member of the data runs on another machine, and is a peer like the others.
		if m.ID != d.MemberID || d.MemberRemote {
			peerURLs = slices.Concat(peerURLs, m.PeerURLs)
		}
	}

	record := statedir.Peers{Listed: s.Sources.Listed, Cluster: d.ClusterID, Source: s.Sources.Digest}
	record.Unlisted = slices.Compact(slices.Sorted(slices.Values(filter.Drop(peerURLs, record.Has))))
	for _, m := range d.Members {
		if len(m.PeerURLs) > 0 {
			record.Members = append(record.Members, m.Name+"="+m.PeerURLs[0])
		}
	}
	slices.Sort(record.Members)

	// A token never leads to a restored cluster, so it stays out of use.
	if saved := RecordedPeers(s); saved.Cluster == d.ClusterID && s.Sources.HasToken {
		record.Restored = saved.Restored
		record.Size = saved.Size
	}
	return record
}

// knownPeers returns the record with which this host would look for its cluster once its data is archived.
func knownPeers(s settings.Settings, d joiner.Disk) statedir.Peers {
	saved := RecordedPeers(s)
	if len(d.Members) == 0 || s.PeersFile() == "" {
		return saved
	}

	if saved.Cluster != d.ClusterID {
		saved.Unlisted = nil
	}

	record := withMembersOf(d, s, saved.Unlisted)
	record.HasRoom = saved.HasRoom
	record.ConfiguredEtcd = saved.ConfiguredEtcd
	record.RunningEtcd = saved.RunningEtcd
	return record
}

// recordPeersToRejoin keeps the addresses in data that is about to be archived, if this host is to join that cluster
// again. A failure matters only if the sources would not lead there.
func (h *Host) recordPeersToRejoin(cluster joiner.ID, o joiner.Observation) error {
	if cluster != o.Disk.ClusterID || len(o.Disk.Members) == 0 {
		return nil
	}

	err := h.settings.PeersFile().Save(knownPeers(h.Settings(), o.Disk))
	isConfigured := slices.Contains(configuredClusters(etcdapi.Snapshot{Clusters: o.Clusters}, o.Discovery), cluster)
	if isConfigured && !h.scanner.hasAskedPeers {
		return nil
	}

	return refuseUnlessTemporary(err, "make that directory writable, or pass the current members with --endpoints", "endpoints")
}

// RecordedPeers returns what RecordPeers has saved, or the zero value if the sources have changed since then.
func RecordedPeers(s settings.Settings) statedir.Peers {
	record := s.PeersFile().Read()
	if !record.IsFor(s.Sources.Digest, s.Sources.Listed) {
		return statedir.Peers{}
	}
	return record
}

// TimerRecordsPeers reports whether the timer of maintain is running. Without it, the record dates from etcd's last
// start, and lacks all members that have joined since.
func TimerRecordsPeers(ctx context.Context) bool {
	m, err := generator.Connect(ctx)
	if err != nil {
		return false
	}
	defer m.Close()

	state, err := m.State(ctx, "elastic-etcd-maintain.timer")
	return err == nil && state.Active == "active"
}

// UnrecordedPeers returns the peer URLs of the other started voters that the record of RecordPeers lacks. It returns
// none if there is no record.
func UnrecordedPeers(s settings.Settings, self joiner.ID, members []joiner.Member) (urls []string) {
	record := RecordedPeers(s)
	if record.Cluster == 0 {
		return nil
	}

	for _, m := range members {
		isOtherVoter := m.ID != self && !m.Learner
		if isOtherVoter && m.Started() {
			urls = append(urls, filter.Drop(m.PeerURLs, record.Has)...)
		}
	}

	return urls
}

// ranAlone returns joiner.Observation.RanAlone. That is whether this host was the only member of its cluster when it
// last ran with the same sources of members.
func ranAlone(s settings.Settings, d joiner.Disk) bool {
	if len(d.Members) != 1 {
		return false
	}
	record := RecordedPeers(s)
	return record.Cluster == d.ClusterID && len(record.Unlisted) == 0
}

// probe queries the targets. If this host has to join, and they do not lead to its former cluster, it also tries its
// knownPeers. Once it has found a cluster there, later probes find it by themselves.
func (sc *Scanner) probe(ctx context.Context, targets etcdapi.Where, d joiner.Disk) etcdapi.Snapshot {
	if len(d.Members) > 0 && !sc.settings.Rejoins {
		return sc.api.Probes.Look(ctx, targets)
	}

	record := knownPeers(sc.host.Settings(), d)
	if record.Restored && sc.settings.Policy.Restore == nil {
		return sc.probeRestored(ctx, targets, record)
	}

	probed := sc.api.Probes.Look(ctx, targets)
	configured := configuredClusters(probed, targets.Discovery)
	hasOtherCluster := len(configured) > 0 && sc.hasAskedPeers // do not let dead peers delay each step of a join
	if len(record.Unlisted) == 0 || slices.Contains(configured, record.Cluster) || hasOtherCluster {
		return probed
	}

	followsSecret := len(configured) == 0 && joinsAnyClusterOfSecret(sc.host.Settings())
	found, failures := sc.askPeers(ctx, record, followsSecret)
	if len(found) == 0 {
		if len(configured) == 0 {
			probed.Failures = append(probed.Failures, failures...)
		}
		return probed
	}

	sc.host.WarnOnce("recorded peers", fmt.Sprintf("the configured addresses do not lead to this host's former cluster, so it also uses %s from %s",
		strings.Join(found, ", "), sc.settings.PeersFile()))
	targets.Peers = slices.Concat(targets.Peers, found)
	targets.Spelled = slices.Concat(targets.Spelled, found)
	return sc.api.Probes.Look(ctx, targets)
}

// probeRestored looks only for the restored cluster that the operator has named with repair --join. The sources may
// still lead to the former cluster, if old hosts have formed that again.
func (sc *Scanner) probeRestored(ctx context.Context, targets etcdapi.Where, record statedir.Peers) etcdapi.Snapshot {
	found, failures := sc.askPeers(ctx, record, false)
	targets.Peers = slices.Concat(targets.Peers, found)
	targets.Spelled = slices.Concat(targets.Spelled, found)

	probed := sc.api.Probes.Look(ctx, targets)
	probed.Clusters = filter.Keep(probed.Clusters, func(c joiner.Cluster) bool { return c.ID == record.Cluster })
	probed.Views = filter.Keep(probed.Views, func(v joiner.View) bool { return v.ClusterID == record.Cluster })
	if len(probed.Clusters) == 0 {
		probed.Failures = append(probed.Failures, failures...)
	}
	return probed
}

// configuredClusters returns the clusters to which the sources lead, with or without a quorum.
func configuredClusters(probed etcdapi.Snapshot, d joiner.Discovery) (ids []joiner.ID) {
	for _, c := range probed.Clusters {
		if c.Named || d.LeadsTo(c.ID) {
			ids = append(ids, c.ID)
		}
	}
	for _, v := range probed.Views {
		if v.Named || d.LeadsTo(v.ClusterID) {
			ids = append(ids, v.ClusterID)
		}
	}
	return ids
}

// joinsAnyClusterOfSecret reports whether this host accepts any cluster at a recorded address, whatever its ID, if the
// server there has a certificate from the secret. The host already does that at the addresses in its list of hosts. It
// thus also finds a restored cluster, which has a new ID.
func joinsAnyClusterOfSecret(s settings.Settings) bool {
	joinsByList := len(s.Sources.Listed) > 0 && s.Sources.Bootstrap.Flag == ""
	return s.IssuesCertificates() && joinsByList && s.Policy.Restore == nil
}

// askPeers returns the recorded peer URLs at which this host's cluster answers, and a failure for each of the others.
func (sc *Scanner) askPeers(ctx context.Context, record statedir.Peers, followsSecret bool) (found []string, failures []joiner.Failure) {
	sc.hasAskedPeers = true
	answers := map[string]joiner.Sighting{}
	for _, s := range sc.api.Probes.Survey(ctx, nil, etcdapi.Where{Peers: record.Unlisted}) {
		answers[s.URL] = s
	}

	for _, url := range record.Unlisted {
		s := answers[url]
		provesSecret := followsSecret && strings.HasPrefix(url, "https://")
		switch {
		case s.Cluster == 0:
			failures = append(failures, joiner.Failure{URL: url, Error: cmp.Or(s.Error, "no etcd runs there")})
		case s.Cluster == record.Cluster || provesSecret:
			found = append(found, url)
		default:
			failures = append(failures, joiner.Failure{URL: url, Error: fmt.Sprintf("it belongs to another cluster, %s", s.Cluster)})
		}
	}

	return found, failures
}
