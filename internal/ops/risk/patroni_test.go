package risk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPatroni(t *testing.T) {
	runs := func(c *patroni.Cluster, v patroni.Version) { c.Nodes = []patroni.Node{{Version: v}} }
	elects := func(f *Facts, ms uint32) { changeInfo(f, func(n *hostinfo.Info) { n.ElectionMillis = ms }, 1, 2, 3) }
	for name, c := range map[string]struct {
		change     func(*Facts, *patroni.Cluster)
		want, says string
	}{
		"healthy": {func(*Facts, *patroni.Cluster) {}, "", ""},
		"old":     {func(_ *Facts, c *patroni.Cluster) { runs(c, patroni.Version{4, 1, 0}) }, "patroni-too-old soon", "upgrade Patroni to 4.1.1"},
		"old, with scheduled reboots": {func(f *Facts, c *patroni.Cluster) {
			runs(c, patroni.Version{3, 0, 2})
			f.Reboots = []ScheduledReboot{{By: "Zincati"}}
		}, "patroni-too-old soon; patroni-scheduled-reboots soon", "Zincati reboots this host"},
		"current, with scheduled reboots": {func(f *Facts, _ *patroni.Cluster) { f.Reboots = []ScheduledReboot{{}} }, "", ""},
		"with the backported fix":         {func(_ *Facts, c *patroni.Cluster) { runs(c, patroni.Version{4, 0, 8}) }, "", ""},
		"old, with a login while auth is off": {func(f *Facts, c *patroni.Cluster) {
			runs(c, patroni.Version{4, 0, 7})
			f.Status.Auth, c.Local.Node = joiner.AuthOff, &patroni.Config{HasLogin: true}
		}, "patroni-too-old soon", "remove username and password from the etcd3 section of /p.yml, or upgrade Patroni to 4.0.8"},
		"old and paused": {func(_ *Facts, c *patroni.Cluster) {
			c.Paused, c.Nodes = true, []patroni.Node{{Version: patroni.Version{3, 0, 2}, Paused: true}}
		}, "patroni-paused soon; patroni-too-old soon", "version 3.0.2 needs a restart on each node"},
		"paused":                   {func(_ *Facts, c *patroni.Cluster) { c.Paused = true }, "patroni-paused soon", "run: patronictl -c /p.yml resume --wait pg1"},
		"no leader":                {func(_ *Facts, c *patroni.Cluster) { c.Leaderless = true }, "patroni-no-leader now", "run: patronictl -c /p.yml list pg1"},
		"no leader during a pause": {func(_ *Facts, c *patroni.Cluster) { c.Leaderless, c.Paused = true, true }, "patroni-no-leader now; patroni-paused soon", "may have no primary"},
		"unread":                   {func(f *Facts, _ *patroni.Cluster) { f.PatroniUnread = "denied" }, "patroni-unread advice", "denied"},
		"old, and auth is unknown": {func(f *Facts, c *patroni.Cluster) { runs(c, patroni.Version{3, 0, 2}); f.Status.Auth = "" }, "", ""},
		"a held election": {func(f *Facts, c *patroni.Cluster) {
			c.Leaderless = true
			f.HeldElections = []patroni.Election{{Cluster: *c, State: patroni.NodesMissing, Nodes: []patroni.Contender{{Name: "b", State: "running", Position: 1}}}}
		}, "patroni-no-leader now", "run: patronictl -c /p.yml failover --force --candidate b pg1"},
		"no nodes": {func(_ *Facts, c *patroni.Cluster) { c.Nodes, c.Leaderless, c.Failsafe = nil, true, false },
			"patroni-no-leader advice", "/service/pg1: no node holds the leader key or is registered"},
		"no nodes during a pause": {func(_ *Facts, c *patroni.Cluster) { c.Nodes, c.Leaderless, c.Paused = nil, true, true },
			"patroni-no-leader advice", "also paused"},
		"no nodes, but one runs here": {func(_ *Facts, c *patroni.Cluster) { c.Nodes, c.Leaderless, c.Local.Node = nil, true, &patroni.Config{} },
			"patroni-no-leader now", "running on this host"},
		"old on an old etcd": {func(f *Facts, c *patroni.Cluster) {
			runs(c, patroni.Version{3, 0, 2})
			for i := range f.Status.Cluster.Members {
				f.Status.Cluster.Members[i].Details = joiner.Details{Version: "3.5.27"}
			}
		}, "", ""},
		"no failsafe mode": {func(f *Facts, c *patroni.Cluster) { c.Failsafe = false; elects(f, 4900) }, "patroni-failsafe-off advice",
			"run: patronictl -c /p.yml edit-config --force --quiet --set failsafe_mode=true pg1"},
		"slow elections": {func(f *Facts, c *patroni.Cluster) { c.Failsafe = false; elects(f, 5000) },
			"patroni-retry-timeout soon; patroni-failsafe-off advice", "--set retry_timeout=15 --set ttl=40 pg1"},
		"slow elections in failsafe mode": {func(f *Facts, _ *patroni.Cluster) { elects(f, 5000) }, "", ""},
		"a short ttl":                     {func(_ *Facts, c *patroni.Cluster) { c.Timeouts.TTL = 29 * time.Second }, "patroni-ttl soon", "--set ttl=30 pg1"},
	} {
		f := healthy(3)
		f.Patroni = []patroni.Cluster{{Dir: "/service/pg1", Scope: "pg1", Local: patroni.Local{File: "/p.yml"}, Failsafe: true,
			Timeouts: patroni.Timeouts{TTL: 30 * time.Second, LoopWait: 10 * time.Second, Retry: 10 * time.Second}}}
		runs(&f.Patroni[0], patroni.Version{4, 1, 1})
		c.change(f, &f.Patroni[0])
		var got []string
		var texts string
		for _, r := range Find(*f) {
			if strings.HasPrefix(string(r.Code), "patroni-") {
				got, texts = append(got, fmt.Sprint(r.Code, " ", r.Urgency)), texts+r.Text+"\n"+r.Remedy.String()+"\n"
			}
		}
		if strings.Join(got, "; ") != c.want || !strings.Contains(texts, c.says) {
			t.Errorf("%s: got %q, want %q with %q in:\n%s", name, got, c.want, c.says, texts)
		}
	}
}

// search is an etcd in which the search for Patroni finds no key of the v3 API.
type search struct {
	patroniAPI
	err               error
	crowded, noQuorum bool
	v2                []string
}

func (s search) KeyNames(context.Context, joiner.ID, string, int) ([]string, bool, error) {
	return nil, s.crowded, s.err
}

func (s search) LeasedKeyNames(context.Context, joiner.ID, int) ([]string, bool, error) {
	return nil, s.crowded, s.err
}

func (s search) V2Data(context.Context, joiner.ID) joiner.V2Data { return joiner.V2Data{Keys: s.v2} }

func TestPatroniUnread(t *testing.T) {
	withPatroni := t.TempDir()
	err := os.Mkdir(filepath.Join(withPatroni, "etc"), 0o700)
	if err := errors.Join(err, os.WriteFile(filepath.Join(withPatroni, "etc/patroni.yml"), []byte("{namespace: /team, scope: pg1}"), 0o600)); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		etcd      search
		want      string // on a host that runs Patroni
		elsewhere bool   // other hosts report it too
	}{
		"no keys":                   {},
		"slow":                      {search{err: errors.New("no complete answer")}, "no complete answer", false},
		"crowded":                   {search{crowded: true}, "too many keys", false},
		"no quorum":                 {search{noQuorum: true}, "too few etcd members", false},
		"v2":                        {search{v2: []string{"/coreos.com", "/service"}}, "v2 API", true},
		"v2 in another namespace":   {search{v2: []string{"/team"}}, "v2 API", false},
		"v2 of another application": {search{v2: []string{"/coreos.com"}}, "", false},
	} {
		for _, root := range []string{withPatroni, t.TempDir()} {
			var g gathering
			s := joiner.Status{Quorum: !c.etcd.noQuorum, Cluster: joiner.Cluster{API: "v3", Version: joiner.Version{Major: 3, Minor: 5}}}
			g.readPatroni(t.Context(), c.etcd, root, s)
			want := c.want
			if root != withPatroni && !c.elsewhere {
				want = ""
			}
			if got := g.facts.PatroniUnread; !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s, with a local Patroni %t: got %q, want %q", name, root == withPatroni, got, want)
			}
		}
	}
}

func TestForcedFailoverIsNoStepOfItsOwn(t *testing.T) {
	e := patroni.Election{State: patroni.Settling, Nodes: []patroni.Contender{{Name: "p1", State: "running", Timeline: 1, Position: 1}}}
	first := heldElection(e)[0].Remedy[0].String()
	if !strings.Contains(first, "lose any rows") || !strings.Contains(first, "failover --force") {
		t.Errorf("the first step is %q, want the command together with its condition", first)
	}
}
