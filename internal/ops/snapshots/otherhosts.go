package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// otherHost is the host of another member, which may have snapshots of its own.
type otherHost struct {
	Name     string
	From     time.Time // the start of the window that it has reported for its directory, or zero
	IsLonger bool      // than the window of this host
}

// otherHosts returns the other members in this host's data, with what their hosts have published.
func (f Finder) otherHosts(ctx context.Context) (others []otherHost) {
	if f.Data == nil {
		return nil
	}

	d := *f.Data
	infos := readHostInfo(ctx, f.Settings, d)
	startOf := func(member joiner.ID) time.Time {
		info := infos[member]
		if info.Backup.Kind == snapcatalog.ToBucket {
			return time.Time{}
		}
		return info.Backup.Frequent.Window.From
	}

	// The timers of hosts that were set up together start a little apart.
	own := cmp.Or(startOf(d.MemberID), time.Now()).Add(-5 * time.Minute)
	for _, m := range d.Members {
		if from := startOf(m.ID); m.ID != d.MemberID && m.Name != "" {
			others = append(others, otherHost{Name: m.Name, From: from, IsLonger: !from.IsZero() && from.Before(own)})
		}
	}

	return others
}

func (h otherHost) String() string {
	if h.From.IsZero() {
		return format.Printable(h.Name)
	}
	return fmt.Sprintf("%s (since %s)", format.Printable(h.Name), h.From.Local().Format(format.ZonedTime))
}

// whereElse names the hosts that may have a moment, or is "".
func whereElse(hosts []otherHost, m snapcatalog.Moment) string {
	hosts = filter.Drop(hosts, func(h otherHost) bool { return !m.Time.IsZero() && h.From.After(m.Time) })
	if len(hosts) == 0 {
		return ""
	}
	return "without a bucket, each host has its own snapshots, so try the command on " + format.Join(hosts, " or ", otherHost.String)
}

// newerElsewhere names the hosts that may have newer data than this one has saved at a time, or is "". A host whose timer works
// is never further behind than the longest interval.
func newerElsewhere(d *joiner.Disk, saved, now time.Time) string {
	if d == nil || saved.IsZero() || now.Sub(saved) <= snapring.MaxChangesInterval+snapring.MaxCheckpointAge {
		return ""
	}

	others := filter.Keep(d.Members, func(m joiner.Member) bool { return m.ID != d.MemberID && m.Name != "" })
	if len(others) == 0 {
		return ""
	}
	return "without a bucket, each host has its own snapshots, and newer ones may be on " +
		format.Join(others, " or ", func(m joiner.Member) string { return format.Printable(m.Name) })
}

// LongerHistories names the hosts whose snapshots reach further back than those in this host's directory, or is "". It
// keeps the directory of a new host from passing for the cluster's whole history.
func (f Finder) LongerHistories(ctx context.Context, at Place) string {
	if !at.IsOwn || at.Kind != Directory {
		return ""
	}

	hosts := filter.Keep(f.otherHosts(ctx), func(h otherHost) bool { return h.IsLonger })
	if len(hosts) == 0 {
		return ""
	}
	return "without a bucket, each host has its own snapshots, and older ones are on " + format.Join(hosts, " and ", otherHost.String)
}
