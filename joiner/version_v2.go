package joiner

import (
	"cmp"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// V2Data describes what clients of the v2 API, such as flannel or Patroni with the section "etcd", have stored in a
// cluster of etcd 3.5 or older. That data is not in the database, so snapshots do not include it.
type V2Data struct {
	// Keys lists some top-level keys and directories. Auth reports that there are users or roles.
	Keys []string `json:"keys,omitempty"`
	Auth bool     `json:"auth,omitempty"`
	// Saved reports that the newest raft snapshot in a data directory has any of these, even if they
	// were deleted since. Logged reports that its WAL has requests of the v2 API after that.
	Saved  bool `json:"saved,omitempty"`
	Logged bool `json:"logged,omitempty"`
	// OldEntries reports that the WAL has any entry in the format of the v2 API after that snapshot.
	// Each member with etcd 3.5 or older writes one when it starts, even if no client uses that API.
	OldEntries bool `json:"old_entries,omitempty"`
	// At is the client URL of a member that serves the v2 API and has reported the keys.
	At string `json:"at,omitempty"`
	// Unread explains why a data directory was not searched for v2 data, or is "".
	Unread string `json:"unread,omitempty"`
}

// hasContent reports whether there are keys, users or roles now.
func (v V2Data) hasContent() bool { return len(v.Keys) > 0 || v.Auth }

const maxKeysNamed = 5

func (v V2Data) description() string {
	switch {
	case len(v.Keys) > maxKeysNamed:
		return fmt.Sprintf("keys of the v2 API (%q and more)", v.Keys[:maxKeysNamed])
	case len(v.Keys) > 0:
		return fmt.Sprintf("keys of the v2 API (%q)", v.Keys)
	case v.Auth:
		return "users or roles of the v2 API"
	}
	return "traces of the v2 API (deleted or hidden keys, or quorum reads) in its log or raft snapshot"
}

// howToRemove explains how to remove the v2 data from a cluster. After a raft snapshot, older requests are no longer
// replayed.
func (v V2Data) howToRemove() string {
	snapshot := "restart each member once with etcd 3.5 and --snapshot-count=1, without --enable-v2"
	if !v.hasContent() {
		return snapshot
	}
	return "move the clients to the v3 API, and delete all keys, directories, users and roles of the v2 API (docs/restart.md); then " + snapshot
}

// crashesEtcd reports whether this version of etcd crashes on the data directory. From 3.6 on, etcd panics on a v2
// request in the log. Only 3.6 checks the raft snapshot, unless it is configured to drop the keys. Later versions never
// read the v2 data in the raft snapshot.
func (v V2Data) crashesEtcd(p Policy, etcd Version) bool {
	crashesOnLog := v.Logged && etcd.atLeast(firstWithoutV2)
	crashesOnSnapshot := v.Saved && etcd == firstWithoutV2 && !p.DropsV2
	return crashesOnLog || crashesOnSnapshot
}

// v2CrashText returns the message that this host's etcd would crash on its data.
func (o Observation) v2CrashText(p Policy) string {
	return fmt.Sprintf("the data directory %q has %s: etcd %s would crash on this data", p.DataDir, o.Disk.V2.description(), o.etcd())
}

// checkOwnV2Data refuses to start an etcd that would crash on this host's v2 data.
func (r resuming) checkOwnV2Data() *Plan {
	if !r.o.Disk.V2.crashesEtcd(r.p, r.o.EtcdVersion) {
		return nil
	}
	return refuse(VersionSkew, r.o.v2CrashText(r.p), "nothing is lost: install etcd 3.5 again, and start it; before the upgrade, "+r.o.Disk.V2.howToRemove())
}

// CrashesOnOldEntries reports whether etcd panics in this version when it replays V2Data.OldEntries, unless its
// release is known to skip them: see Release.SkipsOldEntries.
func (v Version) CrashesOnOldEntries() bool { return v.atLeast(Version{3, 7}) }

// SkipsOldEntries reports whether a release is 3.7.4 or a later one of 3.7, which skip the entries that members wrote in the
// format of the v2 API. They still panic on those of clients (V2Data.Logged).
func (r Release) SkipsOldEntries() bool { return r.Version == Version{3, 7} && r.Patch >= 4 }

// oldEntriesWarning warns that this host's etcd would crash on its log. That does not prevent planning an upgrade,
// because an upgrade makes etcd save a raft snapshot first.
func (w warner) oldEntriesWarning() (text string, warn bool) {
	crashes := w.o.EtcdVersion.CrashesOnOldEntries() && !w.o.EtcdRelease.SkipsOldEntries()
	if !w.o.Disk.V2.OldEntries || !crashes {
		return "", false
	}
	return fmt.Sprintf("etcd %s would crash at startup, because the write-ahead log in %q has entries of etcd 3.5 "+
		"or older after its last raft snapshot", w.o.etcd(), w.p.DataDir), true
}

// checkOldEntries refuses to start an etcd that would crash on this host's log.
func (r resuming) checkOldEntries() *Plan {
	text, crashes := warner{r.p, r.o}.oldEntriesWarning()
	switch {
	case !crashes:
		return nil
	case r.o.clusterToRunIn().Version.CrashesOnOldEntries():
		return refuse(VersionSkew, text, advice.Of("an older etcd cannot run in this cluster, "+
			"so install etcd 3.7.4 or a later patch release, "+
			"or archive this data and get a copy from the other members: %s", r.repairLine()))
	}
	return refuse(VersionSkew, text, "nothing is lost: install etcd 3.7.4 or a later patch release, "+
		"or go back to the etcd that this host ran before, and use elastic-etcd upgrade; "+
		"for an upgrade by hand, wait until all members run 3.6, and then restart this one once with ETCD_SNAPSHOT_COUNT=1, and once more without it")
}

// NeedsOwnV2 reports whether the start of this host's etcd in a cluster depends on Disk.V2.
func (o Observation) NeedsOwnV2(c Cluster) bool {
	isFirstToCrash := o.EtcdVersion.CrashesOnOldEntries() && !c.Version.CrashesOnOldEntries()
	return o.LeavesV2(c) || isFirstToCrash
}

// LeavesV2 reports whether this host's etcd no longer supports the v2 API, while the cluster may still have v2
// data. Only then does a decision need Cluster.V2.
func (o Observation) LeavesV2(c Cluster) bool {
	return o.EtcdVersion.atLeast(firstWithoutV2) && c.MayHaveV2()
}

// MayHaveV2 reports whether a member is old enough for the v2 API.
func (c Cluster) MayHaveV2() bool {
	byClusterVersion := c.hasAgreedVersion() && c.Version.HasV2()
	return c.everyServer(Version.HasV2) || byClusterVersion
}

// HasV2 reports whether etcd can serve the v2 API in this version.
func (v Version) HasV2() bool { return v.Known() && !v.atLeast(firstWithoutV2) }

// checkNoV2Data refuses an etcd that would crash on the log or the snapshot that the leader sends.
func (in inCluster) checkNoV2Data() *Plan {
	v := in.c.V2
	if !v.hasContent() || !in.o.LeavesV2(in.c) || in.p.DropsV2 {
		return nil
	}
	return refuse(VersionSkew, fmt.Sprintf("cluster %s has %s, according to %s: etcd %s would crash on this data", in.c.ID, v.description(), v.At, in.o.etcd()),
		"keep etcd 3.5 on this host for now; before the upgrade, "+v.howToRemove())
}

// v2Warning warns about data on which etcd will crash. It also warns the first host that joins with an etcd without
// the v2 API, because that host cannot find out what the logs of the members contain.
func (w warner) v2Warning() (text string, warn bool) {
	if w.o.Disk.V2.crashesEtcd(w.p, w.o.EtcdVersion) {
		return w.o.v2CrashText(w.p), true
	}
	c, _ := w.o.clusterToJoin()
	if c == nil || w.o.Disk.State != DiskFresh || !w.o.LeavesV2(*c) || !c.everyServer(Version.HasV2) {
		return "", false
	}
	return fmt.Sprintf("etcd %s crashes if clients of the v2 API have used cluster %s, and only the data of a member shows that: "+
		"to find out, run there: elastic-etcd upgrade-check --to=%[1]s", w.o.etcd(), c.ID), true
}

// checkV2DataRemoved refuses an upgrade after which etcd would crash on v2 data.
func (u upgrading) checkV2DataRemoved() *Plan {
	v := u.o.Disk.V2
	if !v.crashesEtcd(u.p, u.o.EtcdVersion) {
		return u.checkNoV2Data()
	}
	return refuse(VersionSkew, u.o.v2CrashText(u.p), v.howToRemove())
}

// v2Caveat returns a caveat about v2 data for the message that an upgrade may begin, or "".
func (u upgrading) v2Caveat() string {
	switch own := u.o.Disk; {
	case !u.o.LeavesV2(u.c):
		return ""
	case own.V2.hasContent():
		return fmt.Sprintf("; the new etcd drops the %s", own.V2.description())
	case own.State != DiskData || own.V2.Unread != "":
		return "; it is not known whether the data has keys of the v2 API, on which the new etcd would crash: " +
			cmp.Or(own.V2.Unread, own.Unread, "pass the data directory of this host's etcd (--data-dir)")
	case u.c.V2.At != "":
		return fmt.Sprintf("; %s serves the v2 API, and a single write or quorum read through that API would crash the new etcd: "+
			"first remove --enable-v2 from all members", u.c.V2.At)
	}

	return ""
}

// NotInSnapshot returns the warning that snapshots do not include the v2 data, or "" if there is no such data.
func (v V2Data) NotInSnapshot() string {
	if !v.hasContent() {
		return ""
	}
	return fmt.Sprintf("the cluster has %s, and snapshots do not include them: a restore loses them, only elastic-etcd recover keeps them", v.description())
}
