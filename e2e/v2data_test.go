package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// v2 sends a request of the API v2, such as "PUT keys/a?value=1". A JSON body may follow.
func (s *site) v2(h *cluster.Host, request string) {
	s.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	s.lab.WaitFor(request, func(ctx context.Context) error {
		r, err := http.NewRequestWithContext(ctx, words[0], h.ClientURL()+"/v2/"+words[1], strings.NewReader(words[2]))
		if err != nil {
			return err
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		if res.Body.Close(); res.StatusCode >= 300 {
			return fmt.Errorf("status %s", res.Status)
		}
		return nil
	})
}

// startWithV2 starts etcd 3.5 or older with the API v2, as a founder or on its data.
func (s *site) startWithV2(hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--enable-v2")...)
	}
	s.lab.WaitHealthy(len(hosts), hosts...)
	s.list = []string{"-endpoints=" + hosts[0].ClientURL(), fmt.Sprint("-cluster-size=", len(hosts))}
}

func (s *site) wantTexts(r cluster.Result, code int, texts ...string) {
	s.Helper()
	said := strings.ReplaceAll(r.Stdout+r.Stderr, `\"`, `"`)
	if r.Code != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		s.Fatalf("want exit code %d and %q: %s", code, texts, r)
	}
}

// TestV2Upgrade compares the verdicts on data of the API v2 with etcd 3.6: first while the
// requests are in the log, then after the restart that the hint names.
func TestV2Upgrade(t *testing.T) {
	t.Parallel()
	const key = "PUT keys/service/config?value=1"
	for name, c := range map[string]struct {
		requests []string
		says     string
		stays    bool // etcd ends on the raft snapshot, too
	}{
		"a key":              {[]string{key}, `"/service"`, true},
		"an empty directory": {[]string{key, "DELETE keys/service/config"}, `"/service"`, true},
		"a user":             {[]string{`PUT auth/users/u {"user":"u","password":"p"}`}, "users or roles", true},
		"a deleted key":      {[]string{key, "DELETE keys/service?recursive=true"}, "traces", false},
		"a hidden key":       {[]string{"PUT keys/_elastic-etcd/begun?value=1"}, "traces", false},
		"a quorum read":      {[]string{"GET keys/?quorum=true"}, "traces", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			h := s.lab.Host("3.5")
			s.startWithV2(h)
			for _, r := range c.requests {
				s.v2(h, r)
			}
			s.wantV2Verdict(h, true, c.says)
			h.Start(append(h.IdentityFlags(), "--snapshot-count=1")...)
			s.lab.WaitHealthy(1, h)
			s.wantV2Verdict(h, c.stays, c.says)
		})
	}
}

// wantV2Verdict asks upgrade-check, stops the host, and starts etcd 3.6 on a copy of its data.
func (s *site) wantV2Verdict(h *cluster.Host, ends bool, says string) {
	s.Helper()
	to, err := etcds.Full("3.6")
	if err != nil {
		s.Fatal(err)
	}
	var check cluster.Result
	s.lab.WaitFor("the version of the cluster", func(context.Context) error {
		if check = s.command("upgrade-check", h, "--to="+to).Wait(); check.Code == 75 {
			return fmt.Errorf("%s", check)
		}
		return nil
	})
	h.Stop()
	start := s.elastic(h, "-etcd-version="+to)
	oracle := s.onCopy(h, "3.6")
	if !ends {
		s.wantTexts(check, 0)
		s.want(start, 0, resume)
		oracle.Put("key", "value")
		return
	}
	s.wantTexts(check, 78, "reason=version-skew", says)
	s.wantTexts(start, 78, "reason=version-skew", says)
	if oracle.WaitExit(); !strings.Contains(oracle.Log(), "detected disallowed") {
		s.Fatalf("etcd 3.6 has ended for another reason: %s", oracle.Log())
	}
}

// TestOldEntriesBefore37 compares the verdict on entries of etcd 3.5 with etcd 3.7: first while they are in
// the log, then after the restart that the hint names.
func TestOldEntriesBefore37(t *testing.T) {
	s := newSite(t, 1)
	old := s.lab.Host("3.5")
	s.startWithV2(old)
	s.waitVersion(old, "3.5")
	old.Stop()
	h := s.onCopy(old, "3.6")
	s.waitVersion(h, "3.6")
	h.Stop()
	to, err := etcds.Full("3.7")
	if err != nil {
		t.Fatal(err)
	}
	start := func() cluster.Result { return s.elastic(old, "-etcd-version="+to, "-data-dir="+h.DataDir) }

	s.wantTexts(start(), 78, "reason=version-skew", "entries of etcd 3.5", "ETCD_SNAPSHOT_COUNT=1")
	oracle := s.onCopy(h, "3.7")
	if oracle.WaitExit(); !strings.Contains(oracle.Log(), "unmarshal") {
		t.Fatalf("etcd 3.7 has exited for another reason: %s", oracle.Log())
	}

	h.Start(append(h.IdentityFlags(), "--snapshot-count=1")...)
	h.Put("key", "value")
	h.Stop()
	s.want(start(), 0, resume)
	s.onCopy(h, "3.7").Put("key", "value")
}

// onCopy launches an etcd of a version on a copy of the data of a stopped host.
func (s *site) onCopy(h *cluster.Host, version string) *cluster.Host {
	s.Helper()
	other := s.lab.Host(version)
	if err := os.CopyFS(other.DataDir, os.DirFS(h.DataDir)); err != nil {
		s.Fatal(err)
	}
	other.Launch(nil, slices.Concat(other.IdentityFlags(), other.MachineFlags())...)
	return other
}

// TestV2Cluster: a host with etcd 3.6 does not replace a member of a cluster with keys of the
// API v2. A snapshot is said to lack the keys, and a recovery keeps them.
func TestV2Cluster(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.5")
	s.startWithV2(hosts...)
	s.v2(hosts[0], "PUT keys/service/config?value=1")
	s.wantTexts(s.snapshotOf(s.lab.Host("3.5")), 0, `"/service"`, "no snapshot has them")

	hosts[2].Kill()
	s.unchanged(hosts[0], func() { s.wantTexts(s.elastic(s.lab.Host("3.6")), 78, "reason=version-skew", `"/service"`) })

	hosts[1].Kill()
	hosts[0].Kill()
	l := &loss{site: s, hosts: hosts, survivor: hosts[0], survivors: hosts[:1]}
	l.planned()
	l.ok(l.recovered())
	s.wantTexts(s.snapshotOf(l.survivor), 0, `"/service"`, "no snapshot has them") // only the data dir tells now
	l.survivor.Stop()
	s.startWithV2(l.survivor)
	s.v2(l.survivor, "GET keys/service/config")
}

func (s *site) snapshotOf(h *cluster.Host) cluster.Result {
	s.Helper()
	return s.lab.ElasticRun(cluster.Command{Args: slices.Concat([]string{"snapshot", "save", "--dir=" + s.TempDir()}, h.IdentityFlags(), s.flags(h))})
}
