package adopt

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// testHost is the host of n1, one of three healthy members. It stands in for host.Host.
type testHost struct {
	root    string
	etcd    map[string]string // the variables of the unit
	given   Flags
	options settings.Options
	disk    joiner.Disk
	cluster joiner.Cluster
	// sightings is what runs on the hosts that are not members.
	sightings []joiner.Sighting
	// reports are those of the hosts that were adopted earlier.
	reports map[joiner.ID]clusterconf.Report
	// admin is the only certificate with which the cluster permits changes. If it is empty, any certificate is
	// accepted.
	admin string
	// damagedLater stops etcd and damages its data once the cluster has been queried.
	damagedLater bool
	noQuorum     bool
	// otherSecrets are those of the hosts that do not have the given one.
	otherSecrets map[joiner.ID][]string

	tried       []string // the certificates of the connections
	connections int      // the number of open connections
}

func newHost(t *testing.T) *testHost {
	h := &testHost{root: t.TempDir(), given: Flags{}, cluster: joiner.Cluster{ID: 7, API: "v3", Leader: 1, Named: true, Version: joiner.Version{Major: 3, Minor: 6}}}
	h.etcd = map[string]string{
		"ETCD_NAME": "n1", "ETCD_DATA_DIR": h.root + "/data",
		"ETCD_INITIAL_ADVERTISE_PEER_URLS": "http://10.0.0.1:2380", "ETCD_ADVERTISE_CLIENT_URLS": "http://10.0.0.1:2379",
	}
	h.options = settings.Options{
		PeerURLs: settings.DefaultPeerURL, ClusterSize: -1, Strategy: "replace", Learner: "auto", StaleData: "archive", DataCheck: "refuse",
		DeadAfter: time.Second, Timeout: time.Minute, EtcdVersion: "3.6.16",
		Sources: settings.SourceOptions{ClientPort: 2379, InitialClusterState: "existing", InitialClusterToken: settings.DefaultClusterToken},
	}
	for n := 1; n <= 3; n++ {
		url := fmt.Sprintf("http://10.0.0.%d:", n)
		h.cluster.Members = append(h.cluster.Members, joiner.Member{
			ID: joiner.ID(n), Name: fmt.Sprint("n", n), PeerURLs: []string{url + "2380"}, ClientURLs: []string{url + "2379"}, Version: h.cluster.Version,
			Health: joiner.Health{Reached: url + "2379", QuorumConfirmed: true, Following: true},
		})
	}

	h.disk = joiner.Disk{State: joiner.DiskData, MemberID: 1, ClusterID: 7, Members: slices.Clone(h.cluster.Members), Running: true}
	return h
}

func (h *testHost) ReadDisk() (joiner.Disk, error) { return h.disk, nil }

func (h *testHost) Observe(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	return hosttest.WithStatus(joiner.Policy{}, h.scan)(ctx)
}

func (h *testHost) scan(context.Context) (joiner.Observation, error) {
	c, disk := h.cluster, h.disk
	if h.noQuorum {
		return joiner.Observation{Disk: disk, Views: []joiner.View{{ClusterID: c.ID, Members: c.Members}}}, nil
	}
	if h.admin != "" && h.tried[len(h.tried)-1] != h.admin {
		c.Denied = &joiner.Barred{Reason: joiner.AuthRequired, Text: "permission denied"}
	}
	if h.damagedLater {
		h.disk.State, h.disk.Running = joiner.DiskDamaged, false
	}
	return joiner.Observation{Disk: disk, Clusters: []joiner.Cluster{c}, Contacts: 3, Named: 3, EtcdVersion: c.Version}, nil
}

func (h *testHost) Survey(context.Context, []joiner.Member, joiner.Observation) []joiner.Sighting {
	return h.sightings
}

func (h *testHost) ReadSettings(context.Context, joiner.Status) risk.SettingsFacts {
	return risk.SettingsFacts{OtherSecrets: h.otherSecrets, Reports: h.reports}
}

func (h *testHost) RecordPeers(joiner.Observation) {}

func (h *testHost) UpdateOnlyMember(_ context.Context, _ joiner.Status, peerURLs []string) error {
	h.cluster.Members[0].PeerURLs = peerURLs
	return nil
}

func (h *testHost) Close() { h.connections-- }

// propose also checks that it writes no file, and leaves no connection open.
func (h *testHost) propose(t *testing.T) (Proposal, error) {
	t.Helper()
	unit := etcdunit.Of(generator.Unit{Name: "etcd.service", Loaded: true, Up: true, Command: []string{h.root + "/etcd"}, Environment: h.etcd})
	unit.HostRoot = h.root
	a := &adoption{unit: unit.LastOrNext(), options: h.options, open: func(s settings.Settings) (observer, error) {
		h.tried = append(h.tried, filepath.Base(s.Client.Cert))
		h.connections++
		return h, nil
	}}

	p, err := a.propose(t.Context(), h.given)
	if files, _ := os.ReadDir(h.root); len(files) > 0 || h.connections != 0 {
		t.Errorf("it leaves the files %v and %d connections", files, h.connections)
	}

	return p, err
}

// withTLS gives etcd three certificates.
func (h *testHost) withTLS() {
	h.etcd["ETCD_ADVERTISE_CLIENT_URLS"], h.etcd["ETCD_TRUSTED_CA_FILE"] = "https://10.0.0.1:2379", h.root+"/ca.pem"
	for prefix, name := range map[string]string{"ETCD_CLIENT_": "client", "ETCD_": "server", "ETCD_PEER_": "peer"} {
		h.etcd[prefix+"CERT_FILE"], h.etcd[prefix+"KEY_FILE"] = h.root+"/"+name+".pem", h.root+"/"+name+".key"
	}
}

func TestPropose(t *testing.T) {
	const endpoints = "ENDPOINTS=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379 "
	for name, c := range map[string]struct {
		change       func(*testHost)
		lines, warns string
	}{
		"as the unit says": {func(*testHost) {}, endpoints + "CLUSTER_SIZE=3", ""},
		"a given size":     {func(h *testHost) { h.given["cluster-size"], h.options.ClusterSize = "5", 5 }, endpoints + "CLUSTER_SIZE=5", ""},
		"a new name":       {func(h *testHost) { h.etcd["ETCD_NAME"] = "new" }, endpoints + "CLUSTER_SIZE=3", ""},
		"a taken name":     {func(h *testHost) { h.etcd["ETCD_NAME"] = "n2" }, endpoints + "CLUSTER_SIZE=3 NAME=n1", ""},
		"no name":          {func(h *testHost) { delete(h.etcd, "ETCD_NAME") }, endpoints + "CLUSTER_SIZE=3 NAME=n1", ""},
		"an outdated peer URL": {
			func(h *testHost) { h.etcd["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = "http://10.0.0.1:2390" },
			endpoints + "CLUSTER_SIZE=3 INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380", "the cluster lists this member at http://10.0.0.1:2380",
		},
		"a member that is down": {
			func(h *testHost) { h.cluster.Members[2].Health = joiner.Health{Stalled: joiner.Duration(time.Hour)} },
			endpoints + "CLUSTER_SIZE=3", "does not answer, but counts towards the cluster size",
		},
		"a given endpoint": {
			func(h *testHost) { h.given["endpoints"] = "http://etcd:2379" },
			strings.Replace(endpoints, "=", "=http://etcd:2379,", 1) + "CLUSTER_SIZE=3", "",
		},
		"a learner": {func(h *testHost) { h.cluster.Members[2].Learner = true }, endpoints + "CLUSTER_SIZE=3", "a cluster of 2 voters loses its quorum"},
		"only the second certificate may change the cluster": {
			func(h *testHost) { h.withTLS(); h.admin = "server.pem" },
			endpoints + "CLUSTER_SIZE=3 CACERT=/ca.pem CERT=/server.pem KEY=/server.key", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			c.change(h)
			p, err := h.propose(t)
			if err != nil {
				t.Fatal(err)
			}

			var lines []string
			for _, v := range p.File.Variables {
				lines = append(lines, strings.TrimPrefix(v.Name, "ELASTIC_ETCD_")+"="+strings.TrimPrefix(v.Value, h.root))
			}

			if got := strings.Join(lines, " "); got != c.lines {
				t.Errorf("got  %s\nwant %s", got, c.lines)
			}

			if got := strings.Join(advice.Strings(p.Warnings), "\n"); (got == "") != (c.warns == "") || !strings.Contains(got, c.warns) {
				t.Errorf("warns %q, want %q", got, c.warns)
			}
		})
	}
}

func TestProposeRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*testHost)
		code   int
		says   string
	}{
		"a data dir that is not in use": {func(h *testHost) { h.disk.Running = false }, joiner.ExitNeedsHuman, "no etcd runs on"},
		"the data of a former member":   {func(h *testHost) { h.disk.MemberID = 9 }, joiner.ExitNeedsHuman, "does not belong to a member"},
		"no certificate is root's":      {func(h *testHost) { h.withTLS(); h.admin = "root.pem" }, joiner.ExitNeedsHuman, "pass a user with the role root"},
		"a start would be refused":      {func(h *testHost) { h.damagedLater = true }, joiner.ExitNeedsHuman, "the next start of etcd would be refused"},
		"no quorum":                     {func(h *testHost) { h.noQuorum = true }, joiner.ExitNotNow, "quorum"},
		"a wrong name": {
			func(h *testHost) {
				h.etcd["ETCD_NAME"], h.given["name"], h.options.Name, h.options.Given.Name = "n2", "n2", "n2", true
			},
			exit.CodeUsage, `the member of this host is "n1"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHost(t)
				c.change(h)
				if _, err := h.propose(t); err == nil || exit.Code(err) != c.code || !strings.Contains(err.Error(), c.says) {
					t.Errorf("got exit code %d: %v\nwant %d with %q", exit.Code(err), err, c.code, c.says)
				}
			})
		})
	}
}

// TestAgain: a second run of adopt accepts the existing configuration only if adopt wrote it, and only if it contains
// the given flags.
func TestAgain(t *testing.T) {
	own := confwrite.Header(command) + "ELASTIC_ETCD_DEAD_AFTER=3s\n"
	for _, c := range []struct{ text, deadAfter, refusal string }{
		{own, "3s", ""},
		{own, "5s", "set ELASTIC_ETCD_DEAD_AFTER=5s"},
		{"ELASTIC_ETCD_DEAD_AFTER=3s\n", "3s", "has a configuration already"},
		{confwrite.Header("setup") + "ELASTIC_ETCD_DEAD_AFTER=3s\n", "3s", "has a configuration already"},
	} {
		root := t.TempDir()
		if err := os.MkdirAll(filepath.Dir(root+confwrite.Path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+confwrite.Path, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		conf, _ := conffile.Read(root)
		report, err := ReportExisting(conf, Flags{"dead-after": c.deadAfter})
		accepted := err == nil && report.State == Unchanged && report.Text == c.text
		if accepted != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%q with %s: %+v, %v", c.text, c.deadAfter, report, err)
		}
	}
}

func TestPathWithVersionDoesNotSurviveUpgrade(t *testing.T) {
	for program, want := range map[string]bool{"/usr/local/bin/etcd": true, "/opt/etcd-v3.5.21/etcd": false, "/snap/etcd/233/bin/etcd": false, "": false} {
		if got := survivesUpgrade(program); got != want {
			t.Errorf("survivesUpgrade(%q) = %t, want %t", program, got, want)
		}
	}
}
