package setup

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

// choices returns the lines of the configuration file that set the defaults, and the state of the snapshot timer.
func (h *testHost) choices() string {
	var all []string
	for line := range strings.FieldsSeq(h.read(confwrite.Path)) {
		if strings.Contains(line, "PRIORITY") || strings.Contains(line, "PRE_VOTE") || strings.Contains(line, "SNAPSHOT_EVERY") {
			all = append(all, strings.TrimPrefix(line, "ELASTIC_ETCD_"))
		}
	}
	slices.Sort(all)
	return strings.Join(append(all, h.units[snapshotTimer].File, h.units[snapshotTimer].Active), " ")
}

func (h *testHost) wantChoices(want string) {
	h.Helper()
	if got := h.choices(); got != want {
		h.Errorf("the host has %q, want %q", got, want)
	}
}

// TestDefaults checks the defaults that a new host gets, and that a later run without the flags keeps them.
func TestDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*testHost, *Request)
		want    string
	}{
		"3.4": {func(*testHost, *Request) {}, "PRE_VOTE=yes PRIORITY=yes SNAPSHOT_EVERY=auto enabled active"},
		"3.5": {func(h *testHost, _ *Request) { h.minor = 5 }, "PRIORITY=yes SNAPSHOT_EVERY=auto enabled active"},
		"declined": {func(_ *testHost, r *Request) {
			r.Flags["priority"], r.Flags["pre-vote"], r.DailySnapshot = "no", "no", "no"
		}, "PRE_VOTE=no PRIORITY=no disabled inactive"},
		"own settings": {func(h *testHost, _ *Request) {
			h.etcdEnv = map[string]string{"ETCD_PRE_VOTE": "false"}
			h.write(confwrite.Path+".d/site.conf", "ELASTIC_ETCD_PRIORITY=no\nELASTIC_ETCD_SNAPSHOT_EVERY=off\n", 0o644)
		}, "enabled active"},
		"a masked timer": {func(h *testHost, _ *Request) {
			h.units[snapshotTimer] = generator.State{Load: "masked", File: "masked", Active: "inactive"}
		}, "PRE_VOTE=yes PRIORITY=yes SNAPSHOT_EVERY=auto masked inactive"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.minor = 4
			req := h.request()
			c.prepare(h, &req)
			_, err := h.run(req)
			h.must(err)
			h.wantChoices(c.want)
			h.setUp(req)
			h.setUp(h.request())
		})
	}
}

// TestOlderHostOptsIn: a host that was set up before these defaults existed gets them only if their flags are given,
// and its etcd is not restarted.
func TestOlderHostOptsIn(t *testing.T) {
	h := newHost(t)
	req := h.request()
	req.DailySnapshot = "no"
	_, err := h.run(req)
	h.must(err)
	h.write(confwrite.Path, strings.Replace(h.read(confwrite.Path), "ELASTIC_ETCD_PRIORITY=yes", "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups", 1), 0o644)
	h.minor = 4
	h.setUp(h.request())
	h.wantChoices("disabled inactive")

	h.runsOn(memberData, "active")
	req = h.request().with("priority", "yes").with("pre-vote", "yes")
	req.DailySnapshot = "yes"
	report := h.setUp(req, Write, ForbidBootstrap, ScheduleSnapshots)
	h.wantChoices("PRE_VOTE=yes PRIORITY=yes enabled active")
	if dir := report.Changes[2].What; dir != "/srv/backups" {
		t.Errorf("the report names %s", dir)
	}

	req.DailySnapshot = "no"
	h.setUp(req, Disable)
	h.wantCalls("disable "+snapshotTimer, "reload", "stop "+snapshotTimer)
}

func TestMetrics(t *testing.T) {
	h := newHost(t)
	h.units[metricsTimer] = h.units[snapshotTimer]
	req := h.request().with("metrics-dir", "/var/metrics")
	_, err := h.run(req)
	h.must(err)
	const upload = "/var/metrics/elastic-etcd-upload.prom"
	h.write(upload, "", 0o644)
	h.setUp(req)
	if state := h.units[metricsTimer]; state.File != "enabled" || state.Active != "active" || !h.has(upload) {
		t.Errorf("the timer is %+v, and the metric of the uploads exists: %t", state, h.has(upload))
	}

	req.DailySnapshot = "no"
	h.setUp(req, Disable)
	if h.has(upload) {
		t.Error("the metric of the uploads has outlived their timer")
	}
}

func TestReportNamesTheBucket(t *testing.T) {
	h := newHost(t)
	report, err := h.run(h.request().with("snapshot-bucket", "s3://backups/etcd").with("snapshot-recipient", "/etc/recipient"))
	h.must(err)
	got := output.TextOf(report)
	if !strings.Contains(got, "uploaded to the bucket backups") || strings.Contains(got, "Copy them") {
		t.Errorf("got this report, want one that names the bucket, and asks for no copy:\n%s", got)
	}
}
