package risk

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestLinesThatSurviveAReinstallation(t *testing.T) {
	const url = "s3://backups/my%20etcd?region=a&endpoint=http://store"
	const bucketLine = `ELASTIC_ETCD_SNAPSHOT_BUCKET="` + url + `"`
	const recipientLine = "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1a"
	const keysLine = "Also install the keys for the bucket as /etc/elastic-etcd/bucket-credentials, with mode 600."
	change := clusterconf.Change{clusterconf.Bucket: url, clusterconf.Recipient: "age1a"}
	with := func(name clusterconf.Name, source clusterconf.Source) clusterconf.Report {
		values := map[clusterconf.Name]clusterconf.HostValue{name: {Value: url, Source: source}}
		return clusterconf.Report{WhenEmpty: true, Settings: values}
	}

	for name, c := range map[string]struct {
		report clusterconf.Report
		list   []string
		want   []string
	}{
		"without the flag":   {},
		"a file":             {report: clusterconf.Report{WhenEmpty: true}, want: []string{bucketLine, recipientLine}},
		"an earlier release": {list: []string{"https://10.0.0.1:2380"}, want: []string{bucketLine, recipientLine}},
		"its own bucket":     {report: with(clusterconf.Bucket, clusterconf.FromHost)},
		"its own recipient":  {report: with(clusterconf.Recipient, clusterconf.FromHost), want: []string{bucketLine}},
		"the cluster's keys": {
			report: with(clusterconf.BucketCredentials, clusterconf.FromCluster),
			want:   []string{bucketLine, recipientLine, keysLine},
		},
		"a hook": {
			report: clusterconf.Report{WhenEmpty: true, HasHook: true},
			want: []string{
				`Environment="ELASTIC_ETCD_SNAPSHOT_BUCKET=s3://backups/my%%20etcd?region=a&endpoint=http://store"`,
				`Environment="` + recipientLine + `"`,
			},
		},
	} {
		f := healthy(3)
		f.FixedList = c.list
		f.Settings.Reports = map[joiner.ID]clusterconf.Report{1: c.report, 2: c.report, 3: c.report}

		var got []string
		for _, r := range AddedBy(*f, change, nil) {
			if r.Code == BucketNotOnHost {
				got = append(got, advice.Strings(r.Remedy[1:len(r.Remedy)-1])...)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the lines are %q, want %q", name, got, c.want)
		}
	}
}

// TestAdvisedFileIsThatOfTheExamples relies on contrib/check and the e2e tests, which show that the file works there.
func TestAdvisedFileIsThatOfTheExamples(t *testing.T) {
	if got := (missingLines{bucket: "s3://backups"}).remedy().String(); !strings.Contains(got, " "+bucketFile+" ") {
		t.Errorf("the remedy is %q, want %s in it", got, bucketFile)
	}

	for _, file := range []string{
		"contrib/cloud-config/cloud-init-fixed.yaml", "contrib/cloud-config/flatcar-fixed.yaml",
		"contrib/ignition/fcos-fixed.bu", "contrib/ignition/flatcar-fixed.bu", "docs/reference/backups.md",
	} {
		text, err := os.ReadFile("../../../" + file)
		if err != nil || !strings.Contains(string(text), bucketFile+"\n") {
			t.Errorf("%s does not name %s (%v)", file, bucketFile, err)
		}
	}
}
