// Package healthlog records the health history of this host's member, from which doctor finds past outages.
//
// Each run of maintain takes a sample of the counters of etcd and of the kernel. The difference between two samples is
// an incident.Span. Spans in which something unusual happened are appended to files on this host, and uploaded to a
// shared history in etcd, so that any host can report on the whole cluster. Both have a size limit.
//
// This package only collects and stores the data. Package incident analyzes it.
//
// maintain is the command that a timer runs once a minute. A span in which something unusual happened is called
// eventful, and the others are called quiet. In a group, an auto-scaling group creates and destroys the hosts, so the
// samples there also record which voters have joined and left.
package healthlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source describes the member to sample, based on a recent observation of the cluster.
type Source struct {
	Disk    joiner.Disk
	Cluster joiner.Cluster // the zero value if no member has answered
	Policy  joiner.Policy
	Timeout time.Duration // etcd's election timeout
	// LogFile is the file to which etcd logs. It is empty if that is unknown, or if etcd logs to the journal.
	LogFile string
	// HealthSample reads a member's metrics. Outside of tests, it is etcdapi.API.HealthSample.
	HealthSample func(context.Context, joiner.Member) (etcdapi.HealthSample, error)
	// Store is nil without a quorum.
	Store etcdapi.Store
}

// hasMember reports whether this host has a member's data. Otherwise there is nothing to sample.
func (s Source) hasMember() bool { return s.Disk.MemberID != 0 }

// member looks up a member in the cluster's member list, and then in the list in the data directory.
func (s Source) member(id joiner.ID) joiner.Member {
	for _, m := range slices.Concat(s.Cluster.Members, s.Disk.Members) {
		if m.ID == id {
			return m
		}
	}
	return joiner.Member{ID: id}
}

func (s Source) isRemoved(id joiner.ID) bool {
	return len(s.Cluster.Members) > 0 && !slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.ID == id })
}

// sample is the state of a member and its host at one moment. It is saved until the next sample is taken.
type sample struct {
	Time    time.Time `json:"time"`
	Cluster joiner.ID `json:"cluster"`
	Member  joiner.ID `json:"member"`
	Running bool      `json:"running"`
	// Etcd is nil if etcd did not answer.
	Etcd       *etcdapi.HealthSample `json:"etcd,omitempty"`
	Kernel     kernel                `json:"kernel"`
	LogFile    string                `json:"log_file,omitempty"` // the last known one
	portClosed bool                  // the client port refused the connection or timed out
	failure    string                // why etcd did not answer, unless the request timed out

	Leader  joiner.ID   `json:"leader,omitempty"` // the last known one
	NoSpace []joiner.ID `json:"nospace,omitempty"`
	// Voters is set on the hosts of a group.
	Voters []incident.Member `json:"voters,omitempty"`
	// Spares identifies etcd's preallocated WAL files: see datadir.Spares. It is nil if the file system does not record
	// creation times.
	Spares []string `json:"spares"`
	Free   int64    `json:"free"` // negative if unknown
	// walRepaired is when etcd last repaired its WAL, or zero if it never has.
	walRepaired time.Time
	// LostSince has the peers that a span has reported as disconnected, and that have not reconnected yet.
	LostSince map[joiner.ID]time.Time `json:"lost_since,omitempty"`
}

// takeSample takes a sample. If the leader, the alarms, the voters or the log file are unknown now, it copies them from
// the last sample.
func (s Source) takeSample(ctx context.Context, last sample) sample {
	r := sample{Cluster: s.Disk.ClusterID, Member: s.Disk.MemberID, Leader: last.Leader, NoSpace: last.NoSpace, Voters: s.voters(last.Voters)}
	r.LogFile = cmp.Or(s.LogFile, last.LogFile)
	pid := datadir.Process(s.Policy.DataDir)
	r.Running = s.Disk.Running || pid != 0
	if r.Running {
		v, err := s.HealthSample(ctx, s.member(r.Member))
		timedOut := errors.Is(err, context.DeadlineExceeded)
		r.portClosed = timedOut || strings.Contains(fmt.Sprint(err), "connection refused")
		if err != nil && !timedOut {
			r.failure = shortened(err.Error())
		}
		if err == nil {
			r.Etcd = &v
			// etcd keeps the counters of removed members.
			maps.DeleteFunc(v.Peers, func(id joiner.ID, _ etcdapi.PeerHealthSample) bool { return s.isRemoved(id) || s.isJoining(id) })
		}
	}

	r.Time, r.Kernel = time.Now().UTC().Round(time.Millisecond), readKernel("/", pid, s.Policy.DataDir, last.Kernel)
	switch {
	case r.Etcd != nil && r.Etcd.Leads:
		r.Leader = r.Member
	case s.Cluster.Leader != 0:
		r.Leader = s.Cluster.Leader
	}

	if s.Store != nil {
		r.NoSpace = membersWithNoSpaceAlarm(s.Cluster)
	}

	if spares, known := datadir.Spares(s.Policy.DataDir, s.Policy.WALDir); known {
		r.Spares = append([]string{}, spares...)
	}

	r.walRepaired = lastWALRepair(cmp.Or(s.Policy.WALDir, filepath.Join(s.Policy.DataDir, "member", "wal")))
	var err error
	if r.Free, err = datadir.LeastFree(s.Policy.DataDir, s.Policy.WALDir); err != nil {
		r.Free = -1
	}

	return r
}

// lastWALRepair returns when etcd last cut an incomplete record off its WAL. It keeps a copy of the damaged file.
func lastWALRepair(walDir string) (last time.Time) {
	entries, _ := os.ReadDir(walDir) // without access, the repair is unknown
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), ".wal.broken") {
			continue
		}
		if info, err := entry.Info(); err == nil && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	return last
}

func membersWithNoSpaceAlarm(c joiner.Cluster) (members []joiner.ID) {
	for _, m := range c.Members {
		if slices.Contains(m.Alarms, "NOSPACE") {
			members = append(members, m.ID)
		}
	}
	return members
}

// sameProcess reports whether the etcd process of an earlier sample is still running. The start time that etcd reports
// changes when the clock is set, so it is used only if the process is not visible in /proc.
func (s sample) sameProcess(earlier sample) bool {
	switch {
	case !s.Running || !earlier.Running || !s.sameBoot(earlier):
		return false
	case s.Kernel.Process != "" && earlier.Kernel.Process != "":
		return s.Kernel.Process == earlier.Kernel.Process
	case s.Etcd == nil || earlier.Etcd == nil:
		return true
	}
	return s.Etcd.Started.Equal(earlier.Etcd.Started) || s.Etcd.Started.Before(earlier.Time.Add(-2*time.Second))
}

// processStart returns when etcd started. If the process is not visible in /proc, it returns the time of the sample.
func (s sample) processStart() time.Time {
	_, started, _ := strings.Cut(s.Kernel.Process, "@")
	ticks, err := strconv.ParseInt(started, 10, 64)
	if err != nil {
		return s.Time
	}
	return s.Time.Add(time.Duration(ticks)*tick - s.Kernel.Uptime).Round(time.Millisecond)
}

// sameBoot reports whether the host has not rebooted since an earlier sample. A different boot ID alone does not prove
// a reboot: LXC and systemd-nspawn mount their own boot ID, which is not visible in the timer's sandbox.
func (s sample) sameBoot(earlier sample) bool {
	k := s.Kernel
	before := earlier.Kernel
	keptRunning := (k.Uptime - before.Uptime - s.Time.Sub(earlier.Time)).Abs() < 2*time.Second
	sameInit := k.Init == before.Init || k.Init == "" || before.Init == ""
	sameKernel := k.Boot == before.Boot || keptRunning
	return sameInit && sameKernel
}

// since returns the time since an earlier sample. It uses the uptime if possible, which is not affected if the clock is
// set.
func (s sample) since(earlier sample) time.Duration {
	if s.Kernel.Boot != "" && s.sameBoot(earlier) {
		return max(s.Kernel.Uptime-earlier.Kernel.Uptime, 0)
	}
	return max(s.Time.Sub(earlier.Time), 0)
}

// voters returns the voters if this host is part of a group. Without a quorum, it returns the last known ones.
func (s Source) voters(last []incident.Member) (voters []incident.Member) {
	if !s.Policy.Group {
		return nil
	}
	if s.Store == nil {
		return last
	}
	for _, m := range s.Cluster.Members {
		if !m.Learner && m.Started() {
			voters = append(voters, incident.Member{ID: m.ID, Name: m.Name})
		}
	}
	return voters
}

// voterIDs returns the voters in the cluster's member list. If no member answered, it uses the list in the data
// directory.
func (s Source) voterIDs() (ids []joiner.ID) {
	members := s.Cluster.Members
	if len(members) == 0 {
		members = s.Disk.Members
	}
	for _, m := range members {
		if !m.Learner {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// isJoining reports whether a member of a group has not started yet, so that no keepalives are expected from it.
func (s Source) isJoining(id joiner.ID) bool {
	return s.Policy.Group && len(s.Cluster.Members) > 0 && !s.member(id).Started()
}

// voterChanges compares the voters of two samples. A removed voter counts as having left only if it was connected at
// the first sample. Otherwise it was already down, so its removal was not planned.
func voterChanges(last, now []incident.Member, connected []joiner.ID) (left, joined []incident.Member) {
	if len(last) == 0 || len(now) == 0 {
		return nil, nil
	}

	has := func(list []incident.Member, id joiner.ID) bool {
		return slices.ContainsFunc(list, func(m incident.Member) bool { return m.ID == id })
	}

	for _, m := range last {
		if !has(now, m.ID) && slices.Contains(connected, m.ID) {
			left = append(left, m)
		}
	}

	for _, m := range now {
		if !has(last, m.ID) {
			joined = append(joined, m)
		}
	}

	return left, joined
}
