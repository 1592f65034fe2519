package status

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestBucketErrors(t *testing.T) {
	urls := []string{"https://n"}
	healthy := joiner.Health{Reached: urls[0], Following: true}
	s := joiner.Status{Quorum: true, Cluster: joiner.Cluster{Members: []joiner.Member{
		{ID: 1, Name: "n1", ClientURLs: urls, Health: healthy},
		{ID: 2, Name: "n2", ClientURLs: urls, Health: healthy},
		{ID: 3, Name: "down", ClientURLs: urls},
	}}}
	got := bucketErrors(s, snapcatalog.BackupFacts{Hosts: map[joiner.ID]snapcatalog.BackupReport{
		1: {Kind: snapcatalog.ToBucket, Error: "HTTP 503"},
		2: {Kind: snapcatalog.ToDirectory, Error: "input/output error"},
		3: {Kind: snapcatalog.ToBucket, Error: "outdated"},
	}})
	if len(got) != 1 || got[1] != "HTTP 503" {
		t.Errorf("got %v, want only the error of the healthy member that has a bucket", got)
	}
}

func TestPipeIsWarnedOfAnExpiredClientPort(t *testing.T) {
	m := joiner.Member{ID: 1, Name: "n1", ClientURLs: []string{"https://n1:2379"}}
	m.Health.Reached = "https://n1:2380"
	s := joiner.Status{Quorum: true, Cluster: joiner.Cluster{Members: []joiner.Member{m}}}
	if got := expiryWarnings(s, []joiner.Failure{{URL: m.ClientURLs[0], Dated: true}}, false); len(got) != 1 {
		t.Errorf("expiryWarnings() = %v, want one warning", got)
	}
}
