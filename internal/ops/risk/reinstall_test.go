package risk

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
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
		f.FixedList.PeerURLs = c.list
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

func TestOfNewBucket(t *testing.T) {
	const url = "s3://backups/etcd"
	type reports = map[joiner.ID]clusterconf.Report
	type change = clusterconf.Change
	standing, plain := clusterconf.Report{Bootstraps: new(true)}, clusterconf.Report{Bootstraps: new(false)}
	old, oldWithFlag := clusterconf.Report{}, clusterconf.Report{WhenEmpty: true}
	with := func(value string, source clusterconf.Source) clusterconf.Report {
		r := standing
		r.Settings = map[clusterconf.Name]clusterconf.HostValue{
			clusterconf.Bucket: {Value: value, Source: source, Place: "own.conf:1"},
		}
		return r
	}
	own, fromCluster := with(url, clusterconf.FromHost), with(url, clusterconf.FromCluster)

	for name, c := range map[string]struct {
		reports   reports
		change    clusterconf.Change // the default sets the bucket
		usesToken bool
		want      []string // for each risk, its hosts and the first word of its remedy
	}{
		"no host may bootstrap": {reports: reports{1: plain, 2: plain, 3: plain}},
		"one host may":          {reports: reports{1: plain, 2: standing, 3: plain}, want: []string{"n2 Add"}},
		"all have the bucket":   {reports: reports{1: own, 2: own, 3: plain}},
		"it is set again":       {reports: reports{1: own, 2: fromCluster, 3: own}, want: []string{"n2 Add"}},
		"another bucket": {
			reports: reports{1: own, 2: with("s3://former", clusterconf.FromHost), 3: standing},
			want:    []string{"n2 Remove", "n3 Add"},
		},
		"a host declines": {
			reports: reports{1: own, 2: own, 3: with("no", clusterconf.FromHost)},
			want:    []string{"n3 Remove"},
		},
		"a host has not reported":  {reports: reports{1: own, 2: own}, want: []string{"n3 Add"}},
		"no host has reported":     {},
		"an earlier release":       {reports: reports{1: plain, 2: old, 3: old}, want: []string{"n2 n3 Add"}},
		"one with the flag":        {reports: reports{1: plain, 2: plain, 3: oldWithFlag}, want: []string{"n3 Add"}},
		"one with a token":         {reports: reports{1: plain, 2: old, 3: old}, usesToken: true},
		"the bucket is turned off": {reports: reports{1: standing}, change: change{clusterconf.Bucket: "no"}},
		"the bucket is unset":      {reports: reports{1: fromCluster}, change: change{clusterconf.Bucket: ""}},
		"another setting":          {reports: reports{1: fromCluster}, change: change{clusterconf.Timeout: "9m"}},
	} {
		f := healthy(3)
		f.Settings.Reports, f.UsesToken = c.reports, c.usesToken
		if c.change == nil {
			c.change = clusterconf.Change{clusterconf.Bucket: url}
		}

		var got []string
		for _, r := range OfNewBucket(*f, c.change) {
			hosts := format.Join(r.Members, " ", incident.Member.String)
			got = append(got, hosts+" "+strings.Fields(r.Remedy.String())[0])
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// TestAdvisedFileIsThatOfTheExamples relies on contrib/check and the e2e tests, which show that the file works there.
func TestAdvisedFileIsThatOfTheExamples(t *testing.T) {
	if got := (missingLines{bucket: "s3://backups"}).remedy("").String(); !strings.Contains(got, " "+bucketFile+" ") {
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
