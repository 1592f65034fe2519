package clusterconfexec

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestHistoryAfter(t *testing.T) {
	const recipient, bucket = clusterconf.Recipient, clusterconf.Bucket
	both, encrypted := snapcatalog.BackupHistory{Upload: snapcatalog.ToBucket, Encrypted: true}, snapcatalog.BackupHistory{Encrypted: true}
	for name, c := range map[string]struct {
		change       clusterconf.Change
		own          clusterconf.Values
		before, want snapcatalog.BackupHistory
	}{
		"another setting":        {clusterconf.Change{clusterconf.Quota: ""}, nil, both, both},
		"another bucket":         {clusterconf.Change{bucket: "s3://other"}, nil, both, both},
		"no bucket":              {clusterconf.Change{bucket: "no"}, nil, both, encrypted},
		"a host declines too":    {clusterconf.Change{bucket: ""}, clusterconf.Values{bucket: "no"}, both, encrypted},
		"a host has a bucket":    {clusterconf.Change{bucket: ""}, clusterconf.Values{bucket: "s3://own"}, both, both},
		"no recipient":           {clusterconf.Change{recipient: ""}, nil, both, snapcatalog.BackupHistory{}},
		"a host has a recipient": {clusterconf.Change{recipient: ""}, clusterconf.Values{recipient: "age1a"}, both, both},
		"a program stays":        {clusterconf.Change{bucket: ""}, nil, snapcatalog.BackupHistory{Upload: snapcatalog.ToProgram}, snapcatalog.BackupHistory{Upload: snapcatalog.ToProgram}},
	} {
		own := map[clusterconf.Name]clusterconf.HostValue{}
		for name, value := range c.own {
			own[name] = clusterconf.HostValue{Value: value, Source: clusterconf.FromHost}
		}
		if got := historyAfter(c.before, c.change, map[joiner.ID]clusterconf.Report{1: {}, 2: {Settings: own}}); got != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
