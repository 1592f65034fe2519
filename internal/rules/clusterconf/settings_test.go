package clusterconf

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestFind(t *testing.T) {
	for spelling, want := range map[string]Name{
		"ETCD_QUOTA_BACKEND_BYTES":     Quota,
		"quota-backend-bytes":          Quota,
		"--quota-backend-bytes":        Quota,
		"etcd_quota_backend_bytes":     Quota,
		"snapshot-bucket":              Bucket,
		"ELASTIC_ETCD_SNAPSHOT_BUCKET": Bucket,
		"bucket-credentials":           BucketCredentials,
		"ETCD_DATA_DIR":                "",
		"snapshot-run":                 "",
		"":                             "",
	} {
		if s, err := Find(spelling); s.Name != want || (err == nil) != (want != "") {
			t.Errorf("%q is %q, want %q: %v", spelling, s.Name, want, err)
		}
	}

	if _, err := Find("quota-backend-byte"); err == nil || !strings.Contains(err.Error(), "quota-backend-bytes") {
		t.Errorf("no suggestion: %v", err)
	}
}

func TestParse(t *testing.T) {
	const rejected = ""
	for assignment, want := range map[string]string{
		"quota-backend-bytes=8GB":             "8000000000",
		"quota-backend-bytes=8 GiB":           "8589934592",
		"quota-backend-bytes=1.5g":            "1500000000",
		"quota-backend-bytes=8589934592":      "8589934592",
		"quota-backend-bytes=8":               rejected,
		"quota-backend-bytes=-1":              rejected,
		"quota-backend-bytes=8,5GB":           rejected,
		"quota-backend-bytes= ":               rejected,
		"election-timeout=2.5s":               "2500",
		"election-timeout=2500":               "2500",
		"election-timeout=5":                  rejected,
		"election-timeout=1m":                 rejected,
		"auth-token-ttl=1h":                   "3600",
		"auto-compaction-retention=1d":        "24h",
		"auto-compaction-retention=10000":     "10000",
		"auto-compaction-retention=-1h":       rejected,
		"log-level=WARN":                      "warn",
		"log-level=warning":                   rejected,
		"max-request-bytes=100":               rejected,
		"dead-after=90s":                      "1m30s",
		"dead-after=90":                       rejected,
		"snapshot-recipient=age1b, age1a":     "age1a,age1b",
		"snapshot-recipient=/etc/recipients":  rejected,
		"snapshot-bucket=s3://b/p?a=b&c=d":    "s3://b/p?a=b&c=d",
		"snapshot-bucket=s3://key:secret@b/p": rejected,
		"snapshot-bucket=s3://b/p\nA=b":       rejected,
		"snapshot-bucket=/var/backups":        rejected,
		"snapshot-every=5s":                   rejected,
		"defrag=now":                          rejected,
		"cert-names=*.example.com":            rejected,
		"bucket-credentials=/root/keys":       rejected,
	} {
		name, text, _ := strings.Cut(assignment, "=")
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Parse(text)
		if got != want || (err != nil) != (want == rejected) {
			t.Errorf("%q gives %q, want %q: %v", assignment, got, want, err)
		}
		if again := s.Normalize(got); again != got {
			t.Errorf("%q becomes %q when it is parsed again", got, again)
		}
	}
}

// A host without a value must compare equal to one that spells out the default.
func TestDefaultsAreCanonical(t *testing.T) {
	for _, s := range Settings {
		if got, err := s.Parse(s.Default); s.Default != "" && got != s.Default {
			t.Errorf("%s: %q: %v", s.Name, got, err)
		}
	}
}

func TestText(t *testing.T) {
	values := Values{Quota: "3000000000", Bucket: "s3://b/p?region=x"}
	if got, err := ParseText(values.Text()); err != nil || !maps.Equal(got, values) {
		t.Errorf("%v: %v", got, err)
	}

	for _, text := range []string{"ELASTIC_ETCD_SNAPSHOT_RUN=/bin/sh\n", "ETCD_LOG_LEVEL=$(id)\n", "quota-backend-bytes=3GB\n"} {
		if got, err := ParseText(text); err == nil {
			t.Errorf("%q gives %v", text, got)
		}
	}

	values["ETCD_OF_A_NEWER_RELEASE"] = "1"
	values[DeadAfter] = "soon"
	if known := values.Known(); len(known) != 2 {
		t.Errorf("%v", known)
	}
}

func TestCheck(t *testing.T) {
	for want, values := range map[string]Values{
		"":                    {HeartbeatInterval: "500", ElectionTimeout: "2500", CompactionMode: "revision", CompactionRetention: "1000"},
		"five times":          {HeartbeatInterval: "201"},
		"must be longer":      {DeadAfter: "5m"},
		"number of revisions": {CompactionMode: "revision", CompactionRetention: "1h"},
		"more than":           {Recipient: strings.Repeat("a", maxText)},
	} {
		wantError(t, values.Check(), want)
	}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if (err == nil) != (part == "") || (err != nil && !strings.Contains(err.Error(), part)) {
		t.Errorf("got %v, want %q", err, part)
	}
}

func TestCheckHarm(t *testing.T) {
	members := []joiner.Member{{ID: 1, Name: "n1", Details: joiner.Details{DBSize: 3e9}}}
	own := func(name Name, value string) map[joiner.ID]Report {
		return map[joiner.ID]Report{1: {Settings: map[Name]HostValue{name: {Value: value, Source: FromHost}}}}
	}

	large := Values{Quota: "8000000000"}
	for name, c := range map[string]struct {
		before  Values
		change  Change
		reports map[joiner.ID]Report
		want    string
	}{
		"room":                          {large, Change{Quota: "4000000000"}, nil, ""},
		"no margin":                     {large, Change{Quota: "3100000000"}, nil, "stop all writes"},
		"back to the default":           {large, Change{Quota: ""}, nil, "stop all writes"},
		"back to the host's own":        {large, Change{Quota: ""}, own(Quota, "8000000000"), ""},
		"too small for the next host":   {nil, Change{Quota: "1000000000"}, own(Quota, "8000000000"), "stop all writes"},
		"another setting":               {nil, Change{DeadAfter: "2m"}, nil, ""},
		"slower timing":                 {nil, Change{HeartbeatInterval: "1000", ElectionTimeout: "5000"}, nil, ""},
		"faster than the heartbeats":    {Values{HeartbeatInterval: "1000"}, Change{HeartbeatInterval: "", ElectionTimeout: ""}, nil, "keep calling elections"},
		"faster than a host's own ones": {nil, Change{ElectionTimeout: "1500"}, own(HeartbeatInterval, "1000"), "keep calling elections"},
	} {
		t.Run(name, func(t *testing.T) { wantError(t, c.change.CheckHarm(c.before, members, c.reports), c.want) })
	}
}

func TestLocalLinesOmitTheBucketOfAHostThatBootstraps(t *testing.T) {
	with := func(url string, bootstraps bool) Report {
		return Report{Bootstraps: &bootstraps, Settings: map[Name]HostValue{Bucket: {Value: url, Source: FromHost}}}
	}
	members := []joiner.Member{{ID: 1}, {ID: 2}, {ID: 3}}
	reports := map[joiner.ID]Report{1: with("s3://new", true), 2: with("s3://new", false), 3: with("s3://old", true)}

	var got []joiner.ID
	for _, l := range (Change{Bucket: "s3://new"}).LocalLines(members, reports) {
		got = append(got, l.Member)
	}
	if diff := cmp.Diff([]joiner.ID{2, 3}, got); diff != "" {
		t.Errorf("the members with a line to remove (-want +got):\n%s", diff)
	}
}

func TestLocalLines(t *testing.T) {
	members := []joiner.Member{{ID: 1, Name: "own"}, {ID: 2, Name: "setup"}, {ID: 3, Name: "silent"}}
	reports := map[joiner.ID]Report{
		1: {Settings: map[Name]HostValue{SnapshotEvery: {Value: "off", Source: FromHost, Place: "f:1"}}},
		2: {Settings: map[Name]HostValue{SnapshotEvery: {Value: "auto", Source: FromSetup, Place: "f:2"}}},
	}
	lines := Change{SnapshotEvery: "10s"}.LocalLines(members, reports)
	if len(lines) != 2 || !lines[0].Wins || lines[0].Place != "f:1" || lines[1].Wins || lines[1].Host != "setup" {
		t.Errorf("%+v", lines)
	}
	if lines := (Change{SnapshotEvery: ""}).LocalLines(members, reports); len(lines) != 1 {
		t.Errorf("setup's line yields to nothing: %+v", lines)
	}
}

func TestChangeCheck(t *testing.T) {
	revisions := Values{CompactionMode: "revision", CompactionRetention: "10000"}
	inherited := map[joiner.ID]Report{1: {Settings: map[Name]HostValue{CompactionMode: {Value: "revision", Source: FromMembers}}}}
	for name, c := range map[string]struct {
		before  Values
		change  Change
		reports map[joiner.ID]Report
		want    string
	}{
		"only the mode":      {revisions, Change{CompactionMode: "periodic"}, nil, "hours instead of revisions"},
		"the mode is unset":  {revisions, Change{CompactionMode: ""}, nil, "hours instead of revisions"},
		"an hour":            {Values{CompactionRetention: "1"}, Change{CompactionMode: "revision"}, nil, "revisions instead of hours"},
		"an inherited mode":  {nil, Change{CompactionRetention: "500"}, inherited, "hours instead of revisions"},
		"both":               {revisions, Change{CompactionMode: "periodic", CompactionRetention: "2"}, nil, ""},
		"only the retention": {revisions, Change{CompactionRetention: "500"}, nil, ""},
	} {
		t.Run(name, func(t *testing.T) { wantError(t, c.change.Check(c.before, c.reports), c.want) })
	}
}
