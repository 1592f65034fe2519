package status

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestExitStatus(t *testing.T) {
	for name, want := range map[string]struct {
		code  int
		state output.State
	}{
		"healthy":               {0, output.OK},
		"no-backup":             {0, output.OK},
		"unadopted":             {0, output.OK},
		"bucket-fails-on-one":   {0, output.Warning},
		"member-down":           {3, output.Warning},
		"unadopted-member-down": {3, output.Warning},
		"alarm":                 {4, output.Critical},
		"full-and-down":         {4, output.Critical},
		"expired":               {4, output.Critical},
		"client-port-expired":   {4, output.Critical},
		"two-clusters":          {4, output.Critical},
		"bucket-fails-on-all":   {4, output.Critical},
		"neglected":             {4, output.Critical},
		"no-quorum":             {75, output.Critical},
	} {
		r := reportOf(scenes[name])
		if code, check := exit.Code(r.result), r.Check(); code != want.code || check.State != want.state {
			t.Errorf("%s: got %d and %q, want %d and the state %d", name, code, check, want.code, want.state)
		}
	}
}

func TestNagiosLine(t *testing.T) {
	denied := report{result: exit.Refused(errors.New("the cluster denies access"))}
	denied.NoStatus, _ = errors.AsType[*exit.Error](denied.result)
	denied.Findings = risk.Find(denied.Facts)

	const database = " database=33000B;;;0;2147483648"
	for want, r := range map[string]report{
		"ETCD OK - 3 of 3 voters healthy: one may fail | healthy=3;;;0;3 tolerance=1" + database + " backup_age=60s": reportOf(scenes["healthy"]),
		"ETCD WARNING - 10.0.0.3 is down (member-down) | healthy=2;;;0;3 tolerance=0" + database:                     reportOf(scenes["member-down"]),
		"ETCD CRITICAL - No quorum: the cluster accepts no writes (no-quorum) | healthy=1;;;0;3":                     reportOf(scenes["no-quorum"]),
		"ETCD UNKNOWN - the cluster denies access (no-access) | healthy=0":                                           denied,
	} {
		var got strings.Builder
		if err := (output.Printer{Out: &got, Format: output.Nagios}).Result("the status", r); err != nil || got.String() != want+"\n" {
			t.Errorf("got %q, %v\nwant %q", got.String(), err, want)
		}
	}
}

func TestNameCannotAddToTheNagiosLine(t *testing.T) {
	line := reportOf(func(s *scene) {
		s.stop(3)
		s.member(3).Name = "a | healthy=9\nb"
	}).Check().String()
	if strings.Count(line, "|") != 1 || strings.Count(line, "\n") != 1 {
		t.Errorf("got %q, want one line with one bar", line)
	}
}

// The report of a host that is down may be outdated.
func TestOnlyHealthyMembersReportOnTheBucket(t *testing.T) {
	r := reportOf(func(s *scene) {
		s.backUp(time.Hour, 1, 3)
		s.Backup.Hosts[2] = snapcatalog.BackupReport{Kind: snapcatalog.ToDirectory, Error: "input/output error"}
		s.stop(3)
	})

	var got []joiner.ID
	for _, found := range r.Findings.Troubles() {
		for _, m := range found.Members {
			if found.Code == risk.BackupUnreadable {
				got = append(got, m.ID)
			}
		}
	}
	if len(got) != 1 || got[0] != 1 {
		t.Errorf("got %v, want only the healthy member that has a bucket", got)
	}
}
