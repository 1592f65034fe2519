package diagnosis

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestDoctorPatroni stalls the storage of two members of three until Patroni has demoted its primary, and asks doctor why.
func TestDoctorPatroni(t *testing.T) {
	d := newPostgresSite(t, etcds.Some(t.Name(), etcds.Since("3.5")...)[0], cluster.CurrentPatroni)
	d.maintainAll()
	stalled := d.stall(func() { d.WantPostgresReadOnly(d.patroni) })
	d.Lab.WaitFor("the promotion in Patroni's history", func(ctx context.Context) error {
		return d.tryKey(ctx, "history", `"first"`)
	})

	d.maintainAll()

	report := d.doctor()
	for _, h := range stalled {
		d.wantPatroniFindings(report, h, "the outage lasted longer than the retry_timeout of 5s", "promoted first", "failsafe_mode would have kept")
	}

	d.enableFailsafe(report)
	if after := d.doctor(); !strings.Contains(after.text, "failsafe_mode is currently on") || strings.Contains(after.text, "patroni-failsafe-off") {
		t.Errorf("doctor has not noticed the remedy:\n%s", after.text)
	}
}

// postgresSite is one Patroni node that uses a cluster of three etcd members, which have real disks.
type postgresSite struct {
	*scenario.Scenario
	net     *cluster.Net
	hosts   []*cluster.Host
	patroni *cluster.Patroni
}

func newPostgresSite(t *testing.T, version, modules string) *postgresSite {
	scenario.NeedPatroni(t)
	scenario.NeedDisks(t)
	if err := cluster.CanSlowDisk(); err != nil {
		t.Skipf("NOT TESTED: a stalled disk needs cgroups of version 1: %v", err)
	}

	s, n := scenario.NewWithNetwork(t, 3)
	d := &postgresSite{Scenario: s, net: n, hosts: s.Lab.Hosts(3, version)}
	for _, h := range d.hosts {
		n.Disk(h)
	}

	s.Lab.Found(d.hosts...)
	d.patroni = n.StartPatroni(modules, d.hosts...)
	s.WantPostgresWrites(d.patroni, d.hosts[0])
	return d
}

func (d *postgresSite) onHost(h *cluster.Host, args ...string) cluster.Result {
	return h.Elastic(append(args, d.VersionFlag(h), "--history-dir="+filepath.Join(h.Dir(), "history"))...)
}

func (d *postgresSite) maintainAll() {
	for _, h := range d.hosts {
		d.onHost(h, "maintain", "--hashes=no", "--defrag=no") // the report shows whether it has worked
	}
}

// stall blocks the disks of both followers while meanwhile runs, so that the leader steps down. If the leader's own
// disk were blocked, it would not step down, and could go on renewing Patroni's lease.
//
// Before it calls meanwhile, stall lets writes fail for ten seconds. Each follower then waits for its disk for so long
// that its peers would have noticed if the process had been paused instead.
func (d *postgresSite) stall(meanwhile func()) (followers []*cluster.Host) {
	leader := d.Lab.WaitLeader(d.hosts...)
	followers = scenario.Without(d.hosts, leader)
	end := d.net.StallDisks(followers...)
	ctx, cancel := context.WithTimeout(d.Context(), 10*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		if err := leader.TryPut(ctx, "key", "value"); err == nil {
			d.Fatal("etcd has taken a write without a quorum of disks")
		}
	}

	meanwhile()
	end()
	d.Lab.WaitHealthy(3, d.hosts...)
	d.WantPostgresWrites(d.patroni, d.hosts[0])
	return followers
}

// tryKey looks for a text in one of Patroni's keys.
func (d *postgresSite) tryKey(ctx context.Context, name, text string) error {
	value, _, err := d.hosts[0].TryGet(ctx, "/service/test/"+name)
	if err == nil && !strings.Contains(value, text) {
		return fmt.Errorf("%s is %q", name, value)
	}
	return err
}

type patroniReport struct {
	Incidents []struct {
		Member, Cause string
		Patroni       []string
	}
	text string
}

// doctor runs doctor repeatedly until the report covers Patroni's keys. On a busy machine, doctor may time out before
// it has read them.
func (d *postgresSite) doctor() (report patroniReport) {
	d.Lab.WaitFor("a report about Patroni", func(context.Context) error {
		r := d.onHost(d.hosts[1], "doctor", "-o", "json")
		report = patroniReport{text: r.Stdout}
		if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
			d.Fatalf("%v: %s", err, r)
		}
		if !strings.Contains(r.Stdout, "failsafe_mode") {
			return fmt.Errorf("%s", r)
		}
		return nil
	})
	return report
}

func (d *postgresSite) wantPatroniFindings(report patroniReport, h *cluster.Host, phrases ...string) {
	d.Helper()
	for _, i := range report.Incidents {
		isMissing := func(phrase string) bool { return !strings.Contains(strings.Join(i.Patroni, "\n"), phrase) }
		if i.Member == h.Name && i.Cause == "slow-disk" && !slices.ContainsFunc(phrases, isMissing) {
			return
		}
	}
	d.Fatalf("no slow disk of %s with %q:\n%s", h.Name, phrases, report.text)
}

// enableFailsafe runs the command that doctor has printed, with the path of this Patroni's file.
func (d *postgresSite) enableFailsafe(report patroniReport) {
	printed := regexp.MustCompile(`patronictl -c \S+ (edit-config [^"]*failsafe_mode=true test)`).FindStringSubmatch(report.text)
	if printed == nil {
		d.Fatalf("no command that sets failsafe_mode:\n%s", report.text)
	}
	d.Lab.WaitFor("patronictl", func(context.Context) error {
		_, err := d.Lab.TryBesidePatroni(d.patroni, "patronictl -c "+d.patroni.Dir()+"/patroni.yml "+printed[1])
		return err
	})
	d.Lab.WaitFor("Patroni to apply failsafe_mode", func(ctx context.Context) error { return d.tryKey(ctx, "failsafe", `"first"`) })
}
