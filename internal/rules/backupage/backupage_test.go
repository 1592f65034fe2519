package backupage

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

type hosts = map[joiner.ID]Report

func TestBackup(t *testing.T) {
	now := time.Now()
	old, none := now.Add(-2*Limit), time.Time{}
	onDisk, uploaded, hadBucket := Report{Kind: Directory, Newest: now}, Report{Kind: Bucket, Newest: old}, History{Upload: Bucket}
	for name, c := range map[string]struct {
		Facts
		kind   Kind
		newest time.Time
	}{
		"nothing is known":                 {Facts{}, "", none},
		"the newest of the directories":    {Facts{Hosts: hosts{1: {Kind: Directory}, 2: onDisk}}, Directory, now},
		"only another host has the bucket": {Facts{Direct: onDisk, Hosts: hosts{1: onDisk, 2: uploaded}, History: hadBucket}, Bucket, old},
		"deleted since the report":         {Facts{Direct: Report{Kind: Bucket}, Hosts: hosts{2: uploaded}}, Bucket, none},
		"unreadable from here":             {Facts{Direct: Report{Kind: Bucket, Error: "403"}, Hosts: hosts{2: uploaded}}, Bucket, old},
		"a report of another timeline":     {Facts{Hosts: hosts{2: {Kind: Bucket, Newest: now, Timeline: "a"}}}, Bucket, none},
		"a report from the future":         {Facts{Hosts: hosts{2: {Kind: Bucket, Newest: now.Add(Limit)}}}, Bucket, none},
		"the bucket is forgotten":          {Facts{Hosts: hosts{1: onDisk}, History: hadBucket}, Bucket, none},
		"the bucket is declined":           {Facts{Hosts: hosts{1: {Kind: Directory, Newest: now, DeclinesBucket: true}}, History: hadBucket}, Directory, now},
		"the program is forgotten":         {Facts{Hosts: hosts{1: onDisk}, History: History{Upload: Program, ProgramRan: old}}, Program, old},
		"only an older release saves":      {Facts{Hosts: hosts{1: {Kind: Directory}}, OlderHostSaves: true}, "", none},
	} {
		c.Now = now
		if got := c.Backup(); got.Kind != c.kind || !got.Newest.Equal(c.newest) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestSaver(t *testing.T) {
	uploads := Report{Kind: Bucket, Scheduled: true}
	f := Facts{Hosts: hosts{1: uploads, 2: uploads, 3: uploads, 4: {Kind: Bucket}, 5: {Kind: Directory, Scheduled: true}}}
	for leader, want := range map[joiner.ID]joiner.ID{3: 3, 4: 2, 5: 2, 6: 6} {
		if got := f.Saver(leader, []joiner.ID{6, 5, 4, 3, 2}); got != want {
			t.Errorf("with the leader %s, %s saves instead of %s", leader, got, want)
		}
	}
}
