package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/format"
)

// clock returns a time to the second, in the zone of now.
func clock(t, now time.Time) string { return t.In(now.Location()).Format(time.DateTime) }

// state says how the cluster is today.
func (r Report) state() string {
	switch {
	case r.Voters == 0:
		return fmt.Sprintf("Cluster %s: no member answers.", r.Cluster)
	case !r.Quorum:
		return fmt.Sprintf("Cluster %s has no quorum: %d of %d voters answer.", r.Cluster, r.Healthy, r.Voters)
	}
	return fmt.Sprintf("Cluster %s: %d of %d voters healthy.", r.Cluster, r.Healthy, r.Voters)
}

// count says how many incidents there were.
func (r Report) count() string {
	since := r.Since.In(r.Now.Location()).Format("2006-01-02 15:04 MST")
	if len(r.Incidents) == 0 {
		return "No incident is known since " + since + "."
	}
	return format.Count(len(r.Incidents), "incident", "incidents") + " since " + since + "."
}

// when returns the time of an entry, and no more exactly than it is known.
func (e Entry) when(now time.Time) string {
	if e.Exact {
		return clock(e.Time, now)
	}
	return e.Time.In(now.Location()).Format("2006-01-02 about 15:04")
}

func (e Entry) headline() string { return fmt.Sprintf("%s (%s)", e.Summary, e.Cause) }

// lasted returns the duration in whole seconds, and 0 if it is shorter or unknown.
func (e Entry) lasted() time.Duration { return e.Lasted.Round(time.Second) }

// course says how long an entry took, and whether there was an election.
func (e Entry) course(now time.Time) string {
	var parts []string
	switch {
	case e.Ongoing:
		parts = append(parts, "not over at the last reading")
	case e.lasted() > 0:
		parts = append(parts, "lasted about "+e.lasted().String())
	}
	if e.Election {
		parts = append(parts, "with an election")
	} else if !e.Ongoing {
		parts = append(parts, "no election")
	}
	if !e.Exact {
		from, to := clock(e.Window.From, now), clock(e.Window.To, now)
		if day, _, _ := strings.Cut(from, " "); strings.HasPrefix(to, day) {
			from, to = from[len(day)+1:], to[len(day)+1:]
		}
		parts = append(parts, "seen between "+from+" and "+to)
	}
	return strings.Join(parts, ", ")
}
