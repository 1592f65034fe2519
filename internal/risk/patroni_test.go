package risk

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/hostnote"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPatroni(t *testing.T) {
	runs := func(c *patroni.Cluster, v patroni.Version) { c.Nodes = []patroni.Node{{Version: v}} }
	elects := func(f *Facts, ms uint32) { tell(f, func(n *hostnote.Note) { n.ElectionMillis = ms }, 1, 2, 3) }
	for name, c := range map[string]struct {
		change     func(*Facts, *patroni.Cluster)
		want, says string
	}{
		"sound":                   {func(*Facts, *patroni.Cluster) {}, "", ""},
		"old":                     {func(_ *Facts, c *patroni.Cluster) { runs(c, patroni.Version{4, 1, 0}) }, "patroni-too-old soon", "upgrade Patroni to 4.1.1"},
		"with the backported fix": {func(_ *Facts, c *patroni.Cluster) { runs(c, patroni.Version{4, 0, 8}) }, "", ""},
		"old, with a login while auth is off": {func(f *Facts, c *patroni.Cluster) {
			runs(c, patroni.Version{4, 0, 7})
			f.Status.Auth, c.Local.Node = joiner.AuthOff, &patroni.Config{HasLogin: true}
		}, "patroni-too-old soon", "remove username and password from the section etcd3 of /p.yml, or upgrade Patroni to 4.0.8"},
		"old and paused": {func(_ *Facts, c *patroni.Cluster) {
			c.Paused, c.Nodes = true, []patroni.Node{{Version: patroni.Version{3, 0, 2}, Paused: true}}
		}, "patroni-too-old soon", "Patroni in /service/pg1: version 3.0.2"},
		"old, and auth is unknown": {func(f *Facts, c *patroni.Cluster) { runs(c, patroni.Version{3, 0, 2}); f.Status.Auth = "" }, "", ""},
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
		f := sound(3)
		f.Patroni = []patroni.Cluster{{Dir: "/service/pg1", Scope: "pg1", Local: patroni.Local{File: "/p.yml"}, Failsafe: true,
			Timeouts: patroni.Timeouts{TTL: 30 * time.Second, LoopWait: 10 * time.Second, Retry: 10 * time.Second}}}
		runs(&f.Patroni[0], patroni.Version{4, 1, 1})
		c.change(f, &f.Patroni[0])
		var got []string
		var texts string
		for _, r := range Find(*f) {
			if strings.HasPrefix(string(r.Code), "patroni-") {
				got, texts = append(got, fmt.Sprint(r.Code, " ", r.Urgency)), texts+r.Text+"\n"+r.Remedy+"\n"
			}
		}
		if strings.Join(got, "; ") != c.want || !strings.Contains(texts, c.says) {
			t.Errorf("%s: got %q, want %q with %q in:\n%s", name, got, c.want, c.says, texts)
		}
	}
}
