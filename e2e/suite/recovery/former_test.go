package recovery

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// These tests run a restore or a recovery while there are servers that cannot be identified.

// eachDisaster runs a test on a cluster of three that has saved a snapshot.
func eachDisaster(t *testing.T, test func(d *disaster)) {
	slots.Parallel(t)
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	for _, version := range etcds.Some(t.Name(), "3.4", "3.5", "3.6") { // etcdutl does not accept a snapshot of a newer etcd
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			d := &disaster{Scenario: s, hosts: s.Lab.Hosts(3, version), util: util}
			s.Bootstrap(d.hosts...)
			d.saves()
			test(d)
		})
	}
}

// restoreAlone restores on a host that has no discovery source.
func (d *disaster) restoreAlone(h *cluster.Host, more ...string) cluster.Result {
	d.Helper()
	return d.Command("restore", h, slices.Concat([]string{"--yes", "--etcdutl=" + d.util, "-discovery="}, more, []string{d.snapshot})...).Wait()
}

// isUnsure reports whether a run exited with status 75, as it does if a server does not answer.
func isUnsure(r cluster.Result) bool { return r.Code == 75 }

// advised returns the first capture group of a pattern in the log of a run.
func (d *disaster) advised(r cluster.Result, pattern string) string {
	d.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(r.Stderr)
	if found == nil {
		d.Fatalf("no %s in %s", pattern, r)
	}
	return found[1]
}

// TestRestoreOnFreshHost restores on a host that was never a member. Only the snapshot contains the addresses of the
// members, and no setting names the client port of the new host.
func TestRestoreOnFreshHost(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		fresh, last := d.Lab.Host(d.hosts[0].Version), d.hosts[2]
		d.WantExit(d.RetryWhileUnsure(func() cluster.Result { return d.restoreAlone(fresh) }, isUnsure), 78, "restore-running")
		d.hosts[0].Kill()
		d.hosts[1].Kill()
		last.Freeze()
		d.WantExit(d.restoreAlone(fresh), 75, "restore-running")
		last.Kill()
		r := d.restoreAlone(fresh)
		d.WantExit(r, 0, "restore-done")
		d.advised(r, `(?s)\(revision \d+, from [^\n]* ago\) is restored.*\n1\. (start etcd here)`)
		d.Boot(scenario.ResumeReasons, fresh, "-discovery=")
		d.Lab.WaitHealthy(1, fresh)
		last.Wipe()
		d.Boot("join-listed", last, "-discovery=", "-cluster-size=3", "-initial-cluster="+d.advised(r, `ELASTIC_ETCD_INITIAL_CLUSTER=(\S+)`))
	})
}

// TestRecoverWithFrozenMember checks that recover apply, like restore, does not proceed while a former member does not
// answer, and that both trust an operator who declares that server unrelated.
func TestRecoverWithFrozenMember(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		first, frozen := d.hosts[0], d.hosts[2]
		frozen.Freeze()
		first.Kill()
		d.hosts[1].Kill()
		l := &scenario.QuorumLoss{Scenario: d.Scenario, Hosts: d.hosts, Survivor: first, Survivors: d.hosts[:1]}
		l.MakePlan()
		if r := l.Apply(first).Wait(); r.Code != 75 || !strings.Contains(r.Stderr, "does not answer") {
			d.Fatalf("with a frozen member: %s", r)
		}

		unrelated := "-unrelated=" + frozen.PeerURL()
		if r := l.Apply(first, unrelated).Wait(); r.Code != 78 || !strings.Contains(r.Stderr, "not-confirmed") {
			d.Fatalf("with %s: %s", unrelated, r)
		}

		d.WantExit(d.restoreAlone(d.hosts[1], unrelated), 0, "restore-done")
		frozen.Kill()
		d.Boot(scenario.ResumeReasons, d.hosts[1], "-discovery=")
		d.Lab.WaitHealthy(1, d.hosts[1])
		if r := d.RetryWhileUnsure(func() cluster.Result { return l.Apply(first, l.ConfirmFlag()).Wait() }, isUnsure); r.Code != 78 || !strings.Contains(r.Stderr, "was restored as cluster") {
			d.Fatalf("while a restored cluster runs: %s", r)
		}
	})
}

// TestOldDataWithUnreadableMarker makes the recovery marker of a restored cluster unreadable for the old hosts, for one
// cause after the other. They must neither start nor restore again.
func TestOldDataWithUnreadableMarker(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		first, old := d.hosts[0], d.hosts[1]
		d.losesAll()
		first.Start(append(first.IdentityFlags(), fmt.Sprintf("--listen-client-urls=http://%s:2391", first.Addr))...)
		d.Lab.WaitFor("the peer port", func(ctx context.Context) error { return fetches(ctx, first.PeerURL()+"/members") })
		d.WantWait(d.Start(old, "-discovery="), "recovery-unclear")
		first.Kill()
		first.Start(first.IdentityFlags()...)
		d.Lab.WaitHealthy(1, first)
		first.EnableAuth()
		named := "-endpoints=" + first.ClientURL()
		var r cluster.Result
		for _, flags := range [][]string{{"-discovery="}, {named, "-user=root:wrong"}, append(scenario.LoginFlags(d.T, cluster.Reader), named), nil} {
			r = d.WantWait(d.Start(old, flags...), "recovery-unclear")
		}

		d.WantExit(d.Start(old, append(scenario.LoginFlags(d.T, cluster.Root), named)...).Wait(), 78, "recovered-without-us")
		d.WantExit(d.restoreAlone(old), 75, "restore-running")
		d.Want(d.Elastic(old, d.advised(r, `pass (--unrelated=[0-9a-f]+)`)), 0, "resume-unconfirmed")
	})
}

// fetches returns an error unless a server answers at a URL.
func fetches(ctx context.Context, url string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	return res.Body.Close()
}
