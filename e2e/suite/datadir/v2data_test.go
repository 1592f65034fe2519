package datadir

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// startWithV2 starts etcd 3.5 or older with the v2 API, as an initial member or on its existing data.
func startWithV2(s *scenario.Scenario, hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--enable-v2")...)
	}
	s.Lab.WaitHealthy(len(hosts), hosts...)
	s.ListFlags = []string{"-endpoints=" + hosts[0].ClientURL(), fmt.Sprint("-cluster-size=", len(hosts))}
}

// TestV2Upgrade checks that elastic-etcd refuses data of the v2 API exactly if etcd 3.6 fails on it: first while the
// requests are in the log, then after the restart that the hint recommends.
func TestV2Upgrade(t *testing.T) {
	slots.Parallel(t)
	const key = "PUT keys/service/config?value=1"
	for name, c := range map[string]struct {
		requests []string
		says     string
		stays    bool // etcd also fails on the raft snapshot
	}{
		"a key":              {[]string{key}, `"/service"`, true},
		"an empty directory": {[]string{key, "DELETE keys/service/config"}, `"/service"`, true},
		"a user":             {[]string{`PUT auth/users/u {"user":"u","password":"p"}`}, "users or roles", true},
		"a deleted key":      {[]string{key, "DELETE keys/service?recursive=true"}, "traces", false},
		"a hidden key":       {[]string{"PUT keys/_elastic-etcd/begun?value=1"}, "traces", false},
		"a quorum read":      {[]string{"GET keys/?quorum=true"}, "traces", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host("3.5")
			startWithV2(s, h)
			for _, r := range c.requests {
				s.RequestV2(h, r)
			}
			wantV2Verdict(s, h, true, c.says)
			h.Start(append(h.IdentityFlags(), "--snapshot-count=1")...)
			s.Lab.WaitHealthy(1, h)
			wantV2Verdict(s, h, c.stays, c.says)
		})
	}
}

// wantV2Verdict runs upgrade-check, stops the host, and starts etcd 3.6 on a copy of its data.
func wantV2Verdict(s *scenario.Scenario, h *cluster.Host, fails bool, says string) {
	s.Helper()
	to, err := etcds.Full("3.6")
	if err != nil {
		s.Fatal(err)
	}

	var check cluster.Result
	s.Lab.WaitFor("the version of the cluster", func(context.Context) error {
		if check = s.Command("upgrade-check", h, "--to="+to).Wait(); check.Code == 75 {
			return fmt.Errorf("%s", check)
		}
		return nil
	})

	h.Stop()
	start := s.Elastic(h, "-etcd-version="+to)
	oracle := onCopy(s, h, "3.6")
	if !fails {
		s.WantTexts(check, 0)
		s.Want(start, 0, scenario.ResumeReasons)
		oracle.Put("key", "value")
		return
	}

	s.WantTexts(check, 78, "reason=version-skew", says)
	s.WantTexts(start, 78, "reason=version-skew", says)
	if oracle.WaitExit(); !strings.Contains(oracle.Log(), "detected disallowed") {
		s.Fatalf("etcd 3.6 has exited for another reason: %s", oracle.Log())
	}
}

// TestOldEntriesBefore37 checks that elastic-etcd refuses log entries of etcd 3.5 only for a release of 3.7 that fails on
// them, and only until the restart that the hint recommends. The pinned release must run on them.
func TestOldEntriesBefore37(t *testing.T) {
	s := scenario.New(t, 1)
	old := s.Lab.Host("3.5")
	startWithV2(s, old)
	s.WaitVersion(old, "3.5")
	old.Stop()
	h := onCopy(s, old, "3.6")
	s.WaitVersion(h, "3.6")
	h.Stop()
	to, err := etcds.Full("3.7")
	if err != nil {
		t.Fatal(err)
	}

	start := func(release string) cluster.Result {
		return s.Elastic(old, "-etcd-version="+release, "-data-dir="+h.DataDir)
	}

	const crashing = "3.7.3"
	s.WantTexts(start(crashing), 78, "reason=version-skew", "entries of etcd 3.5", "ETCD_SNAPSHOT_COUNT=1")
	s.Want(start(to), 0, scenario.ResumeReasons)
	oracle := onCopy(s, h, "3.7")
	oracle.Put("key", "value")
	s.WaitVersion(oracle, "3.7")
	oracle.Stop()

	h.Start(append(h.IdentityFlags(), "--snapshot-count=1")...)
	h.Put("key", "value")
	h.Stop()
	s.Want(start(crashing), 0, scenario.ResumeReasons)
	onCopy(s, h, "3.7").Put("key", "value")
}

// onCopy launches an etcd of a version on a copy of the data of a stopped host.
func onCopy(s *scenario.Scenario, h *cluster.Host, version string) *cluster.Host {
	s.Helper()
	other := s.Lab.Host(version)
	if err := os.CopyFS(other.DataDir, os.DirFS(h.DataDir)); err != nil {
		s.Fatal(err)
	}
	other.Launch(nil, slices.Concat(other.IdentityFlags(), other.MachineFlags())...)
	return other
}

// TestV2Cluster tests a cluster that has keys of the v2 API. A host with etcd 3.6 does not replace one of its members,
// snapshot save warns that the snapshot lacks those keys, and a recovery keeps them.
func TestV2Cluster(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.5")
	startWithV2(s, hosts...)
	s.RequestV2(hosts[0], "PUT keys/service/config?value=1")
	s.WantTexts(snapshotOf(s, s.Lab.Host("3.5")), 0, `"/service"`, "snapshots do not include them")

	hosts[2].Kill()
	s.WantSameMembers(hosts[0], func() { s.WantTexts(s.Elastic(s.Lab.Host("3.6")), 78, "reason=version-skew", `"/service"`) })

	hosts[1].Kill()
	hosts[0].Kill()
	l := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: hosts[0], Survivors: hosts[:1]}
	l.MakePlan()
	l.WantSuccess(l.Recover())
	// At this point, only the data directory shows that there are v2 keys.
	s.WantTexts(snapshotOf(s, l.Survivor), 0, `"/service"`, "snapshots do not include them")
	l.Survivor.Stop()
	startWithV2(s, l.Survivor)
	s.RequestV2(l.Survivor, "GET keys/service/config")
}

func snapshotOf(s *scenario.Scenario, h *cluster.Host) cluster.Result {
	s.Helper()
	return s.Lab.ElasticRun(cluster.Command{Args: slices.Concat([]string{"snapshot", "save", "--dir=" + s.TempDir()}, h.IdentityFlags(), s.Flags(h))})
}
