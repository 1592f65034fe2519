package snapshots

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// OtherHost is the host of another member, which may have snapshots of its own.
type OtherHost struct {
	Name     string
	From     time.Time // the start of the window that it has reported for its directory, or zero
	IsLonger bool      // than the window of this host
}

// ReadOtherHosts returns the other members in this host's data, with what their hosts have published.
func ReadOtherHosts(ctx context.Context, s settings.Settings, d joiner.Disk) (others []OtherHost) {
	infos := readHostInfo(ctx, s, d)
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
			others = append(others, OtherHost{Name: m.Name, From: from, IsLonger: !from.IsZero() && from.Before(own)})
		}
	}

	return others
}

func (h OtherHost) String() string {
	if h.From.IsZero() {
		return format.Printable(h.Name)
	}
	return fmt.Sprintf("%s (since %s)", format.Printable(h.Name), h.From.Local().Format(format.ZonedTime))
}

// whereElse names the hosts that may have a moment, or is "".
func whereElse(hosts []OtherHost, m snapcatalog.Moment) string {
	hosts = filter.Drop(hosts, func(h OtherHost) bool { return !m.Time.IsZero() && h.From.After(m.Time) })
	if len(hosts) == 0 {
		return ""
	}
	return "without a bucket, each host has its own snapshots, so try the command on " + format.Join(hosts, " or ", OtherHost.String)
}

// LongerHistories names the hosts whose snapshots reach further back than this host's, or is "".
func LongerHistories(hosts []OtherHost) string {
	hosts = filter.Keep(hosts, func(h OtherHost) bool { return h.IsLonger })
	if len(hosts) == 0 {
		return ""
	}
	return "without a bucket, each host has its own snapshots, and older ones are on " + format.Join(hosts, " and ", OtherHost.String)
}
