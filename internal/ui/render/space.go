package render

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuotaText says how much of its quota a database uses.
func QuotaText(d joiner.Details) string {
	if percent, known := d.QuotaPercent(); known {
		return fmt.Sprintf("%d%% of %s", percent, format.Bytes(d.DBQuota))
	}
	if d.DBQuota < 0 {
		return "none"
	}
	return "unknown"
}

// spaceMetrics returns the database sizes of each member. A member that is down has no series.
func spaceMetrics(c joiner.Cluster) (all []prometheus.Collector) {
	for _, m := range c.Members {
		add := func(name, help string, bytes int64) {
			if bytes > 0 {
				all = append(all, memberGauge(name, help, c.ID, m, float64(bytes)))
			}
		}
		add("db_size_bytes", "Size of the database of a member, which counts against its quota.", m.Details.DBSize)
		add("db_in_use_bytes", "Part of the database of a member that a defragmentation would keep.", m.Details.DBInUse)
		add("db_quota_bytes", "Size of the database at which a member raises the alarm NOSPACE.", m.Details.DBQuota)
	}
	return all
}

// HashMetrics returns the result of the last comparison of the hashes, if there was one.
func HashMetrics(cluster joiner.ID, compared time.Time, differing []joiner.Member) (all []prometheus.Collector) {
	if !compared.IsZero() {
		const help = "Time at which a host last compared the hashes of the members."
		all = append(all, hostGauge("hashes_timestamp_seconds", help, seconds(compared)))
	}
	for _, m := range differing {
		all = append(all, memberGauge("hash_differs", "A member whose data differs from that of the others. The value is 1.", cluster, m, 1))
	}
	return all
}

// memberGauge returns a gauge about one member. It uses the label cluster_id, because many sites already attach a
// label named cluster to all their targets.
func memberGauge(name, help string, cluster joiner.ID, m joiner.Member, value float64) prometheus.Collector {
	labels := prometheus.Labels{"cluster_id": cluster.String(), "member": m.ID.String(), "name": format.Printable(string([]rune(m.Name)))} // as valid UTF-8
	return gauge(name, help, labels, value)
}
