package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestUploadsAreDescribedAfterTheJoin(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{Group: true}}
	r := Report{Changes: []Change{{ScheduleSnapshots, "/var/backups/etcd"}}, Warnings: advice.Texts(append(provisionalWarnings(s), "other")...), uploads: describeUploads(nil)}
	if got := r.beforeJoin(s, false); !strings.Contains(got.Warnings[0].String(), "does not apply if") || !strings.Contains(got.uploads, "does not apply if") {
		t.Errorf("without a wait: %+v", got)
	}
	r = r.beforeJoin(s, true)
	if len(r.Warnings) != 1 || r.uploads != "" || !strings.Contains(output.TextOf(r.afterJoin(s)), "off this host") {
		t.Errorf("with a wait: %+v, and then %q", r, output.TextOf(r.afterJoin(s)))
	}
}

func TestWarningsCompareWithOtherHosts(t *testing.T) {
	f := clusterFacts{history: snapcatalog.BackupHistory{Encrypted: true}, reports: map[joiner.ID]clusterconf.Report{2: {
		Unshared: []clusterconf.Name{"ELASTIC_ETCD_METRICS_DIR"},
		Settings: map[clusterconf.Name]clusterconf.HostValue{
			clusterconf.Quota:             {Value: "8000000000", Source: clusterconf.FromHost},
			clusterconf.Recipient:         {Value: "age1a", Source: clusterconf.FromHost},
			clusterconf.BucketCredentials: {Source: clusterconf.FromHost},
		},
	}}}
	f.status.Self = 1
	f.status.Cluster.Members = []joiner.Member{{ID: 1}, {ID: 2}}
	var s settings.Settings
	s.Backup.Bucket = "s3://b"
	want := []string{"config set quota-backend-bytes=8000000000", "set ELASTIC_ETCD_METRICS_DIR", "bucket-credentials", "config set snapshot-recipient=age1a"}
	got := f.warnings(s)
	for i, part := range want {
		if len(got) != len(want) || !strings.Contains(got[i], part) {
			t.Fatalf("want %q in %q", part, got)
		}
	}
}
