// Package healthlog gives a host a memory of its member: it reads the counters of etcd and of the kernel,
// keeps the differences that matter in a bounded file, and shares them in a bounded list in the cluster.
// Package incident says what they mean.
package healthlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// Source is this host's member, as an observation has just shown it.
type Source struct {
	Disk    joiner.Disk
	Cluster joiner.Cluster // the zero value if no member has answered
	Policy  joiner.Policy
	Timeout time.Duration // etcd's election timeout
	// LogFile is the file to which etcd logs. It is empty if that is unknown, or the journal.
	LogFile string
	// Vitals is etcdapi.API.Vitals.
	Vitals func(context.Context, joiner.Member) (etcdapi.Vitals, error)
	// Store is nil without a quorum.
	Store etcdapi.Store
}

// hasMember is false on a host without data, which has nothing to read.
func (s Source) hasMember() bool { return s.Disk.MemberID != 0 }

// member returns a member as the cluster lists it, or else as the data does.
func (s Source) member(id joiner.ID) joiner.Member {
	for _, m := range slices.Concat(s.Cluster.Members, s.Disk.Members) {
		if m.ID == id {
			return m
		}
	}
	return joiner.Member{ID: id}
}

func (s Source) removed(id joiner.ID) bool {
	return len(s.Cluster.Members) > 0 && !slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.ID == id })
}

// reading is the state of a member and its host at one moment. It is stored until the next one.
type reading struct {
	Time    time.Time `json:"time"`
	Cluster joiner.ID `json:"cluster"`
	Member  joiner.ID `json:"member"`
	Running bool      `json:"running"`
	// Etcd is nil if etcd did not answer.
	Etcd    *etcdapi.Vitals `json:"etcd,omitempty"`
	Kernel  kernel          `json:"kernel"`
	LogFile string          `json:"log_file,omitempty"` // the last known one
	closed  bool            // the client port refused the connection or was silent
	failure string          // why etcd did not answer, unless the request timed out

	Leader  joiner.ID   `json:"leader,omitempty"` // the last known one
	NoSpace []joiner.ID `json:"nospace,omitempty"`
	// Voters is set on the hosts of a group.
	Voters []incident.Member `json:"voters,omitempty"`
	// Spares is nil if the file system does not tell them.
	Spares []string `json:"spares"`
	Free   int64    `json:"free"` // negative if unknown
	// LostSince has the peers whose loss a span has reported, and that are not back.
	LostSince map[joiner.ID]time.Time `json:"lost_since,omitempty"`
}

// read takes a reading. What cannot be read now stays as it was in the last one.
func (s Source) read(ctx context.Context, last reading) reading {
	r := reading{Cluster: s.Disk.ClusterID, Member: s.Disk.MemberID, Leader: last.Leader, NoSpace: last.NoSpace, Voters: s.voters(last.Voters)}
	r.LogFile = cmp.Or(s.LogFile, last.LogFile)
	pid := datadir.Process(s.Policy.DataDir)
	if r.Running = s.Disk.Running || pid != 0; r.Running {
		v, err := s.Vitals(ctx, s.member(r.Member))
		timedOut := errors.Is(err, context.DeadlineExceeded)
		r.closed = timedOut || strings.Contains(fmt.Sprint(err), "connection refused")
		if err != nil && !timedOut {
			r.failure = shortened(err.Error())
		}
		if err == nil {
			r.Etcd = &v
			maps.DeleteFunc(v.Peers, func(id joiner.ID, _ etcdapi.PeerVitals) bool { return s.removed(id) || s.isJoining(id) }) // etcd keeps the counters of removed ones
		}
	}
	r.Time, r.Kernel = time.Now().UTC().Round(time.Millisecond), readKernel("/", pid, s.Policy.DataDir, last.Kernel)
	switch leads := r.Etcd != nil && r.Etcd.Leads; {
	case leads:
		r.Leader = r.Member
	case s.Cluster.Leader != 0:
		r.Leader = s.Cluster.Leader
	}
	if s.Store != nil {
		r.NoSpace = withoutSpace(s.Cluster)
	}
	if spares, known := datadir.Spares(s.Policy.DataDir, s.Policy.WALDir); known {
		r.Spares = append([]string{}, spares...)
	}
	var err error
	if r.Free, err = datadir.LeastFree(s.Policy.DataDir, s.Policy.WALDir); err != nil {
		r.Free = -1
	}
	return r
}

func withoutSpace(c joiner.Cluster) (members []joiner.ID) {
	for _, m := range c.Members {
		if slices.Contains(m.Alarms, "NOSPACE") {
			members = append(members, m.ID)
		}
	}
	return members
}

// sameProcess reports whether the etcd of an earlier reading still runs. The start time that etcd tells moves
// when the clock is set, so it counts only where the kernel does not show the process.
func (r reading) sameProcess(earlier reading) bool {
	switch {
	case !r.Running || !earlier.Running || !r.sameBoot(earlier):
		return false
	case r.Kernel.Process != "" && earlier.Kernel.Process != "":
		return r.Kernel.Process == earlier.Kernel.Process
	case r.Etcd == nil || earlier.Etcd == nil:
		return true
	}
	return r.Etcd.Started.Equal(earlier.Etcd.Started) || r.Etcd.Started.Before(earlier.Time.Add(-2*time.Second))
}

// processStart returns when etcd started, or the time of the reading if the kernel does not show the process.
func (r reading) processStart() time.Time {
	_, started, _ := strings.Cut(r.Kernel.Process, "@")
	ticks, err := strconv.ParseInt(started, 10, 64)
	if err != nil {
		return r.Time
	}
	return r.Time.Add(time.Duration(ticks)*tick - r.Kernel.Uptime).Round(time.Millisecond)
}

// sameBoot does not trust another boot ID alone. LXC and systemd-nspawn mount one of their own, which the sandbox
// of the timer lacks.
func (r reading) sameBoot(earlier reading) bool {
	k, before := r.Kernel, earlier.Kernel
	keptRunning := (k.Uptime - before.Uptime - r.Time.Sub(earlier.Time)).Abs() < 2*time.Second
	sameInit := k.Init == before.Init || k.Init == "" || before.Init == ""
	return sameInit && (k.Boot == before.Boot || keptRunning)
}

// since returns the time since an earlier reading, whatever has happened to the clock.
func (r reading) since(earlier reading) time.Duration {
	if r.Kernel.Boot != "" && r.sameBoot(earlier) {
		return max(r.Kernel.Uptime-earlier.Kernel.Uptime, 0)
	}
	return max(r.Time.Sub(earlier.Time), 0)
}
