package risk

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// withOwnValue gives n2 a line of its own, in a cluster whose hosts all report their settings.
func withOwnValue(f *Facts, cluster clusterconf.Values, name clusterconf.Name, value string) {
	own := map[clusterconf.Name]clusterconf.HostValue{name: {Value: value, Source: clusterconf.FromHost, Place: "/etc/default/etcd:7"}}
	reports := map[joiner.ID]clusterconf.Report{1: {}, 2: {Settings: own}, 3: {}}
	f.Settings = NewSettingsFacts(clusterconf.Record{Values: cluster}, f.Status.Cluster.Members, reports)
}

func TestSettingsRisks(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*Facts)
		want, says string
	}{
		"another secret": {func(f *Facts) { f.Settings.OtherSecrets = map[joiner.ID][]string{2: {"766a9199"}} }, "secrets-differ soon", "Copy /etc/elastic-etcd/secret"},
		"a quota": {func(f *Facts) { withOwnValue(f, nil, clusterconf.Quota, "8000000000") },
			"settings-differ advice", "Run: elastic-etcd config set quota-backend-bytes=8000000000"},
		"an override": {func(f *Facts) {
			withOwnValue(f, clusterconf.Values{clusterconf.Quota: "2147483648"}, clusterconf.Quota, "8000000000")
		}, "settings-differ advice",
			`On the host of "n2", remove its own ETCD_QUOTA_BACKEND_BYTES from /etc/default/etcd:7 - Then run there: elastic-etcd restart --if-changed`},
		"a quota that the next start would nearly reach": {func(f *Facts) { withOwnValue(f, nil, clusterconf.Quota, "110") }, "settings-differ soon", "config set"},
		"heartbeats too rare for the others":             {func(f *Facts) { withOwnValue(f, nil, clusterconf.HeartbeatInterval, "500") }, "timeouts-differ soon", ""},
		"a retention":                                    {func(f *Facts) { withOwnValue(f, nil, clusterconf.CompactionRetention, "2h") }, "settings-differ advice", "config set"},
		"a limit":                                        {func(f *Facts) { withOwnValue(f, nil, clusterconf.MaxRequest, "2000000") }, "settings-differ advice", "config set"},
		"a host's own line prevents compaction": {func(f *Facts) {
			withOwnValue(f, nil, clusterconf.CompactionRetention, "0")
			changeInfo(f, func(i *hostinfo.Info) { i.NeverCompacts = true }, 2)
		}, "never-compacts advice", "In etcd's settings"},
		"a name": {func(f *Facts) { withOwnValue(f, nil, clusterconf.CertNames, "n2.example.com") }, "settings-differ advice", "config set"},
		"under the alarm": {func(f *Facts) {
			withOwnValue(f, nil, clusterconf.Quota, "8000000000")
			f.Status.Cluster.Alarms = []string{joiner.AlarmNoSpace}
		}, "alarm now, settings-differ advice", "Run: elastic-etcd config set quota-backend-bytes=8000000000"},
		"timeouts only once": {func(f *Facts) {
			withOwnValue(f, nil, clusterconf.ElectionTimeout, "5000")
			changeInfo(f, func(i *hostinfo.Info) { i.ElectionMillis = 5000 }, 2)
		}, "timeouts-differ advice", "config set election-timeout=5000 heartbeat-interval=100"},
		"a recipient only once": {func(f *Facts) {
			withOwnValue(f, nil, clusterconf.Recipient, "age1a")
			f.Backup = snapcatalog.BackupFacts{History: snapcatalog.BackupHistory{Encrypted: true}, Hosts: map[joiner.ID]snapcatalog.BackupReport{1: {Scheduled: true}}}
		}, "backup-setting-lost soon", "config set snapshot-recipient=age1a"},
		"near the quota": {func(f *Facts) {
			f.Settings.AllReport = true
			member(f, 1).Details.DBSize, member(f, 1).Details.DBInUse = 850, 850
		}, "near-quota soon", "config set quota-backend-bytes=2000"},
	} {
		f := healthy(3)
		c.change(f)
		found := Find(*f)
		got := format.Join(found, ", ", func(r Risk) string { return fmt.Sprint(r.Code, " ", r.Urgency) })
		if got != c.want || !strings.Contains(found[len(found)-1].Remedy.String(), c.says) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
