package clusterconf

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestDisagreements(t *testing.T) {
	for name, c := range map[string]struct {
		cluster Values
		own     [3]Values
		want    string // the arguments of config set, and the lines to remove
	}{
		"defaults":                 {},
		"need not agree":           {own: [3]Values{{"ETCD_LOG_LEVEL": "debug"}}},
		"other spellings":          {own: [3]Values{{Quota: "0", CompactionRetention: "1"}, {CompactionRetention: "1h"}, {CompactionRetention: "1h"}}},
		"all override alike":       {Values{Quota: "3000000000"}, [3]Values{{Quota: "4000000000"}, {Quota: "4000000000"}, {Quota: "4000000000"}}, ""},
		"the largest quota":        {nil, [3]Values{{Quota: "3000000000"}, {Quota: "10000000000"}}, "quota-backend-bytes=10000000000 [n1]"},
		"the default is larger":    {nil, [3]Values{{Quota: "1000000"}, {Quota: "1000000"}}, "quota-backend-bytes=2147483648 [n1 n2]"},
		"the cluster has a value":  {Values{Quota: "3000000000"}, [3]Values{1: {Quota: "4000000000"}}, " [n2]"},
		"a value it cannot hold":   {nil, [3]Values{{Recipient: "/etc/key; reboot"}}, " []"},
		"all recipients":           {nil, [3]Values{{Recipient: "age1b"}, {Recipient: "age1a"}}, "snapshot-recipient=age1a,age1b [n1 n2]"},
		"the longest history":      {nil, [3]Values{{CompactionRetention: "30m"}, {CompactionRetention: "2"}}, "auto-compaction-mode=periodic auto-compaction-retention=2h [n1]"},
		"an unsuitable election":   {Values{ElectionTimeout: "1000"}, [3]Values{{HeartbeatInterval: "500", ElectionTimeout: "5000"}}, " [n1]"},
		"a retention has its unit": {nil, [3]Values{{CompactionMode: "revision", CompactionRetention: "1000"}, {CompactionMode: "revision", CompactionRetention: "1000"}, {CompactionRetention: "1h"}}, "auto-compaction-mode=revision auto-compaction-retention=1000 [n3]"},
		"timeouts go together": {nil, [3]Values{{HeartbeatInterval: "500", ElectionTimeout: "5000"}, {ElectionTimeout: "5000"}, {ElectionTimeout: "5000"}},
			"election-timeout=5000 heartbeat-interval=500 []"},
		"a bucket is quoted": {Values{Recipient: "age1a"}, [3]Values{{Bucket: "s3://b/e?a=1&b=$x"}, {Bucket: "no"}, {Bucket: "no"}},
			"'snapshot-bucket=s3://b/e?a=1&b=$x' [n2 n3]"},
	} {
		members := []joiner.Member{{ID: 4, Name: "silent"}, {ID: 5, Name: "behind"}}
		reports := map[joiner.ID]Report{5: {Settings: map[Name]HostValue{Quota: {Value: "99000000000"}}}}
		for i, own := range c.own {
			r := Report{Generation: 1, Settings: map[Name]HostValue{}}
			for name, value := range c.cluster {
				r.Settings[name] = HostValue{Value: value, Source: FromCluster}
			}
			for name, value := range own {
				r.Settings[name] = HostValue{Value: value, Source: FromHost, Place: fmt.Sprint("n", i+1)}
			}
			members = append(members, joiner.Member{ID: joiner.ID(i + 1), Name: fmt.Sprint("n", i+1)})
			reports[joiner.ID(i+1)] = r
		}
		got := format.Join(Disagreements(Record{Generation: 1, Values: c.cluster}, members, reports), "; ", func(d Disagreement) string {
			var places []string
			for _, l := range d.Remove {
				places = append(places, l.Place)
			}
			return fmt.Sprint(strings.TrimPrefix(d.Set.SetCommand(), "elastic-etcd config set "), " ", slices.Compact(places))
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestLacks(t *testing.T) {
	others := map[joiner.ID]Report{
		1: {Unshared: []Name{"ELASTIC_ETCD_METRICS_DIR", "ELASTIC_ETCD_SNAPSHOT_RUN", "OF_A_NEWER_RELEASE"}},
		2: {Unshared: []Name{"ELASTIC_ETCD_METRICS_DIR"}, Settings: map[Name]HostValue{BucketCredentials: {Source: FromHost}}},
	}
	own := Report{Unshared: UnsharedIn(func(name string) string { return map[string]string{"ELASTIC_ETCD_SNAPSHOT_RUN": "/bin/true"}[name] })}
	if got := fmt.Sprint(own.Lacks(others)); got != "[ELASTIC_ETCD_METRICS_DIR bucket-credentials]" {
		t.Error(got)
	}
}

// TestBucketKeysSurviveGroupRotation replaces the only host at each step, so that nothing but the record carries them.
func TestBucketKeysSurviveGroupRotation(t *testing.T) {
	want := Credentials{"id", "key"}
	stored := Record{Cluster: cluster, Generation: 1, Values: Values{BucketCredentials: EncryptCredentials(oldKey, want)}}.Sign(oldKey)
	for _, keys := range []signed.Keys{bothKeys, newKey} {
		fetched, _ := Copy{}.Reconcile(cluster, keys, nil, stored)
		own, mustWrite := fetched.Reconcile(cluster, keys, keys, stored)
		if mustWrite {
			stored = own.Sign(keys)
		}
		if got, err := DecryptCredentials(keys, own.Values[BucketCredentials]); got != want {
			t.Fatalf("with the secrets %s: %v", keys.IDs(), err)
		}
	}
}
