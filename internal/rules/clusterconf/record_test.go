package clusterconf

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	oldKey   = signed.Keys{"0a0a0a0a": []byte("the old key")}
	newKey   = signed.Keys{"0b0b0b0b": []byte("the new key")}
	bothKeys = signed.Keys{"0a0a0a0a": oldKey["0a0a0a0a"], "0b0b0b0b": newKey["0b0b0b0b"]}
)

const cluster joiner.ID = 9

func record(generation uint64) Record {
	return Record{Cluster: cluster, Generation: generation, Values: Values{Quota: strings.Repeat("1", 6+int(generation))}}
}

func TestReconcile(t *testing.T) {
	second := Copy{Record: record(2), Confirmed: true}
	foreign := record(5)
	foreign.Cluster = 8
	for name, c := range map[string]struct {
		own            Copy
		keys, required signed.Keys
		stored         []byte
		want           uint64
		writes         bool
	}{
		"nothing is set":          {Copy{}, oldKey, oldKey, nil, 0, false},
		"the first record":        {Copy{}, oldKey, oldKey, record(1).Sign(oldKey), 1, false},
		"the same":                {second, oldKey, oldKey, record(2).Sign(oldKey), 2, false},
		"a newer one":             {second, oldKey, oldKey, record(3).Sign(oldKey), 3, false},
		"replayed":                {second, oldKey, oldKey, record(1).Sign(oldKey), 2, true},
		"deleted":                 {second, oldKey, oldKey, nil, 2, true},
		"forged":                  {second, oldKey, oldKey, bytes.ReplaceAll(record(2).Sign(oldKey), []byte(`:2`), []byte(`:3`)), 2, true},
		"forged for a new host":   {Copy{}, oldKey, nil, record(3).Sign(newKey), 0, false},
		"of another cluster":      {second, oldKey, oldKey, foreign.Sign(oldKey), 2, true},
		"a copy of another":       {Copy{Record: foreign}, oldKey, oldKey, record(1).Sign(oldKey), 1, false},
		"only a copy of another":  {Copy{Record: foreign}, oldKey, oldKey, nil, 0, false},
		"a rotation begins":       {second, bothKeys, bothKeys, record(2).Sign(oldKey), 2, true},
		"a stolen old secret":     {second, bothKeys, bothKeys, record(3).Sign(oldKey), 2, true},
		"the same without a copy": {Copy{}, bothKeys, bothKeys, record(3).Sign(oldKey), 0, false},
		"a new host has both":     {Copy{}, bothKeys, nil, record(2).Sign(oldKey), 2, true},
		"an old host beside it":   {second, oldKey, oldKey, record(2).Sign(bothKeys), 2, false},
		"a report in its place":   {Copy{}, oldKey, oldKey, Report{Cluster: cluster, Generation: 3}.Sign(oldKey), 0, false},
	} {
		next, writes := c.own.Reconcile(cluster, c.keys, c.required, c.stored)
		hasItsValues := c.want == 0 || next.Values[Quota] == record(c.want).Values[Quota]
		if next.Generation != c.want || writes != c.writes || !hasItsValues || next.Confirmed != c.own.Confirmed {
			t.Errorf("%s: %+v, writes %t", name, next, writes)
		}
	}
}

func TestIsConfirmedBy(t *testing.T) {
	const self joiner.ID = 3
	three := []joiner.Member{{ID: 1}, {ID: 2}, {ID: self}}
	seen := func(generation uint64, confirmed bool) Report {
		return Report{Generation: generation, Confirmed: confirmed, Members: []joiner.ID{1, 2, self}}
	}

	for name, c := range map[string]struct {
		members []joiner.Member
		reports map[joiner.ID]Report
		want    bool
	}{
		"no reports":                   {three, nil, false},
		"only its own":                 {three, map[joiner.ID]Report{self: seen(2, true)}, false},
		"a member has seen this host":  {three, map[joiner.ID]Report{1: seen(2, true)}, true},
		"a report from before it came": {three, map[joiner.ID]Report{1: {Generation: 2, Confirmed: true, Members: []joiner.ID{1, 2}}}, false},
		"a member knows a newer one":   {three, map[joiner.ID]Report{1: seen(3, true)}, false},
		"another new host":             {three, map[joiner.ID]Report{1: seen(2, false)}, false},
		"all hosts are new":            {three, map[joiner.ID]Report{1: seen(2, false), 2: seen(2, false)}, true},
		"a former member":              {three, map[joiner.ID]Report{4: seen(2, true)}, false},
		"the only member":              {three[2:], nil, true},
	} {
		if got := (Copy{Record: record(2)}).IsConfirmedBy(self, c.members, c.reports); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestVerifyReports(t *testing.T) {
	reports := VerifyReports(oldKey, cluster, map[string][]byte{
		ReportKey(1): Report{Cluster: cluster, Member: 1}.Sign(bothKeys),
		ReportKey(2): Report{Cluster: cluster, Member: 2}.Sign(newKey),
		ReportKey(3): Report{Cluster: cluster, Member: 4}.Sign(oldKey),
		ReportKey(5): Report{Cluster: 8, Member: 5}.Sign(oldKey),
	})
	if _, has := reports[1]; !has || len(reports) != 1 {
		t.Errorf("%v", reports)
	}
}

var sampleKeys = Credentials{AccessKeyID: "AKIAEXAMPLE", SecretAccessKey: "not/a+real=key"}

func TestCredentialsSurviveARotation(t *testing.T) {
	own := Copy{Cluster: cluster, Generation: 1, Values: Values{BucketCredentials: EncryptCredentials(oldKey, sampleKeys)}}
	stored := own.Sign(oldKey)
	if _, err := DecryptCredentials(newKey, own.Values[BucketCredentials]); err == nil || bytes.Contains(stored, []byte(sampleKeys.AccessKeyID)) {
		t.Errorf("the keys are readable: %s", stored)
	}

	own, _ = own.Reconcile(cluster, bothKeys, bothKeys, stored)
	if got, err := DecryptCredentials(newKey, own.Values.Known()[BucketCredentials]); got != sampleKeys {
		t.Errorf("%v: %v", got, err)
	}

	injected := EncryptCredentials(oldKey, Credentials{AccessKeyID: "a", SecretAccessKey: "b\ncredential_process=/bin/sh"})
	if _, err := DecryptCredentials(oldKey, injected); err == nil {
		t.Error("a key may have a second line")
	}
}

// The samples are never rewritten, because every release must read them.
func TestSamplesOpen(t *testing.T) {
	read := func(name string) []byte {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}

	r := VerifyRecord(oldKey, read("record-1.json"))
	keys, err := DecryptCredentials(oldKey, r.Values[BucketCredentials])
	if r.Cluster != cluster || r.Generation != 2 || len(r.Values.Known()) != 2 || r.Values[Quota] != "8000000000" || keys != sampleKeys {
		t.Errorf("%+v: %v", r, err)
	}

	if got := VerifyRecord(oldKey, read("record-1-replaced.json")).Replaced[Quota]; got != "2147483648" {
		t.Errorf("the replaced quota is %q", got)
	}

	report := VerifyReports(oldKey, cluster, map[string][]byte{ReportKey(1): read("report-1.json")})[1]
	want := HostValue{Value: "4000000000", Source: FromHost, Place: "/etc/default/etcd", AwaitsRestart: true}
	if report.Of(Quota) != want || report.Generation != 2 || !report.Confirmed || len(report.Members) != 2 {
		t.Errorf("%+v", report)
	}
}

func TestSigningEncryptsBucketKeysForEachSecret(t *testing.T) {
	r := Record{Cluster: cluster, Generation: 1, Values: Values{BucketCredentials: EncryptCredentials(oldKey, sampleKeys)}}
	stored := VerifyRecord(newKey, r.Sign(bothKeys))
	if got, err := DecryptCredentials(newKey, stored.Values[BucketCredentials]); got != sampleKeys {
		t.Errorf("a host with only the new secret reads %v: %v", got, err)
	}
}
