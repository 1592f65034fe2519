package e2e

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// These tests are about servers that do not say what they are, beside a restore or a recovery.

// eachDisaster runs a test on a cluster of three that has saved a snapshot.
func eachDisaster(t *testing.T, test func(d *disaster)) {
	t.Parallel()
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range etcds.Some(t.Name(), "3.4", "3.5", "3.6") { // etcdutl takes no snapshot of a newer etcd
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 3)
			d := &disaster{site: s, hosts: s.lab.Hosts(3, version), util: util}
			s.found(d.hosts...)
			d.saves()
			test(d)
		})
	}
}

// restoreAlone restores on a host that has no source of members.
func (d *disaster) restoreAlone(h *cluster.Host, more ...string) cluster.Result {
	d.Helper()
	return d.command("restore", h, slices.Concat([]string{"--yes", "--etcdutl=" + d.util, "-discovery="}, more, []string{d.snapshot})...).Wait()
}

// isUnsure reports whether a run has ended as it does beside a server that does not answer.
func isUnsure(r cluster.Result) bool { return r.Code == 75 }

// advised returns the first group of a pattern in the log of a run.
func (d *disaster) advised(r cluster.Result, pattern string) string {
	d.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(r.Stderr)
	if found == nil {
		d.Fatalf("no %s in %s", pattern, r)
	}
	return found[1]
}

// TestRestoreOnFreshHost: only the snapshot says where the members are, and nothing says the client
// port of the new host.
func TestRestoreOnFreshHost(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		fresh, last := d.lab.Host(d.hosts[0].Version), d.hosts[2]
		d.wantEnd(d.answered(func() cluster.Result { return d.restoreAlone(fresh) }, isUnsure), 78, "restore-running")
		d.hosts[0].Kill()
		d.hosts[1].Kill()
		last.Freeze()
		d.wantEnd(d.restoreAlone(fresh), 75, "restore-running")
		last.Kill()
		r := d.restoreAlone(fresh)
		d.wantEnd(r, 0, "restore-done")
		d.boot(resume, fresh, "-discovery=")
		d.lab.WaitHealthy(1, fresh)
		last.Wipe()
		d.boot("join-listed", last, "-discovery=", "-cluster-size=3", "-initial-cluster="+d.advised(r, `ELASTIC_ETCD_INITIAL_CLUSTER=(\S+)`))
	})
}

// TestRecoverBesideFrozen: recover apply follows the same rule, and both take the word of an operator.
func TestRecoverBesideFrozen(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		first, frozen := d.hosts[0], d.hosts[2]
		frozen.Freeze()
		first.Kill()
		d.hosts[1].Kill()
		l := &loss{site: d.site, hosts: d.hosts, survivor: first, survivors: d.hosts[:1]}
		l.planned()
		if r := l.apply(first).Wait(); r.Code != 75 || !strings.Contains(r.Stderr, "does not answer") {
			d.Fatalf("beside a frozen member: %s", r)
		}
		unrelated := "-unrelated=" + frozen.PeerURL()
		if r := l.apply(first, unrelated).Wait(); r.Code != 78 || !strings.Contains(r.Stderr, "not-confirmed") {
			d.Fatalf("with %s: %s", unrelated, r)
		}
		d.wantEnd(d.restoreAlone(d.hosts[1], unrelated), 0, "restore-done")
		frozen.Kill()
		d.boot(resume, d.hosts[1], "-discovery=")
		d.lab.WaitHealthy(1, d.hosts[1])
		if r := d.answered(func() cluster.Result { return l.apply(first, l.confirmed()).Wait() }, isUnsure); r.Code != 78 || !strings.Contains(r.Stderr, "was restored as cluster") {
			d.Fatalf("beside a restored cluster: %s", r)
		}
	})
}

// TestOldDataBesideLockedRestore: the old hosts cannot read the mark of the restore, for one cause
// after the other. They neither start nor restore again.
func TestOldDataBesideLockedRestore(t *testing.T) {
	eachDisaster(t, func(d *disaster) {
		first, old := d.hosts[0], d.hosts[1]
		d.losesAll()
		first.Start(append(first.IdentityFlags(), fmt.Sprintf("--listen-client-urls=http://%s:2391", first.Addr))...)
		d.lab.WaitFor("the peer port", func(ctx context.Context) error { return fetches(ctx, first.PeerURL()+"/members") })
		d.wantWait(d.start(old, "-discovery="), "recovery-unclear")
		first.Kill()
		first.Start(first.IdentityFlags()...)
		d.lab.WaitHealthy(1, first)
		first.EnableAuth()
		named := "-endpoints=" + first.ClientURL()
		var r cluster.Result
		for _, flags := range [][]string{{"-discovery="}, {named, "-user=root:wrong"}, append(as(d.T, cluster.Reader), named), nil} {
			r = d.wantWait(d.start(old, flags...), "recovery-unclear")
		}
		d.wantEnd(d.start(old, append(as(d.T, cluster.Root), named)...).Wait(), 78, "recovered-without-us")
		d.wantEnd(d.restoreAlone(old), 75, "restore-running")
		d.want(d.elastic(old, d.advised(r, `pass (--unrelated=[0-9a-f]+)`)), 0, "resume-unconfirmed")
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
