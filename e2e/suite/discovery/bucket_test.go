package discovery

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestBucket follows a group with a secret from outside, from before its bootstrap until its hosts are gone.
func TestBucket(t *testing.T) {
	s, _ := scenario.NewWithBucket(t, 2)
	g := &scenario.SecretGroup{Scenario: s, SecretFile: filepath.Join(t.TempDir(), "etcd.secret")}
	if err := os.WriteFile(g.SecretFile, []byte(s.Lab.Elastic("secret", "new").Stdout), 0o600); err != nil {
		t.Fatal(err)
	}

	g.SharedFlags = []string{"--secret-file=" + g.SecretFile, "--discovery=" + s.Token, "--group"}
	status := func() cluster.Result { return s.Lab.Elastic(append([]string{"status"}, g.SharedFlags...)...) }
	hosts := s.Lab.Hosts(2, etcds.Usual())

	s.WantTexts(status(), 75, "has not been bootstrapped: 0 of 2")
	g.BootAll(scenario.BootstrapReasons, "flags", hosts)
	g.WaitVoters(2)
	g.WantOutput(hosts[0], 0, "maintain", "write cluster.json")
	s.WantTexts(s.Lab.Elastic("discovery", "show", "--secret-file="+g.SecretFile, s.Token), 0, "2 registered, size 2", "member ")
	for _, h := range hosts {
		h.Kill()
	}

	s.WantTexts(status(), 75, "according to its heartbeat in the bucket, but is unreachable from here")
}

// TestBucketFirstHostsReplaced destroys the first two hosts while they wait for the third. One replacement has the name of
// a destroyed host.
func TestBucketFirstHostsReplaced(t *testing.T) {
	s, _ := scenario.NewWithBucket(t, 3)
	hosts := s.Lab.Hosts(5, "3.6")
	for _, h := range hosts[:2] {
		s.WantWait(s.Start(h), "founders-missing")
	}
	hosts[4].Name = hosts[0].Name
	s.Bootstrap(hosts[2:]...)
	s.WantQuorum(hosts[2:]...)
}

// TestBucketFails damages the bucket in each way. A member restarts meanwhile, and a new host waits until the repair.
func TestBucketFails(t *testing.T) {
	s, s3 := scenario.NewWithBucket(t, 3)
	at, err := bucket.Parse(s.Token)
	if err != nil {
		t.Fatal(err)
	}

	put := func(name, content string) {
		if err := s3.Store(t, at.Prefix).Put(t.Context(), name, []byte(content)); err != nil {
			t.Fatal(err)
		}
	}

	remove := func(name string) {
		if _, err := s3.Backend.DeleteObject(fakes3.Bucket, at.Prefix+"/"+name); err != nil {
			t.Fatal(err)
		}
	}

	token := buckettoken.TokenObject
	marker := buckettoken.MarkerObject
	unused := string(buckettoken.New().Encode())
	hosts := s.Lab.Hosts(4, "3.6")
	members, newcomer := hosts[:3], hosts[3]
	s.Bootstrap(members...)
	s.WantTexts(s.Command("maintain", members[0]).Wait(), 0, "write cluster.json")

	hang := func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }
	for _, c := range []struct {
		damage       func()
		reason, text string
	}{
		{func() { s3.SetFault(hang) }, "discovery-unreachable", "deadline exceeded"},
		{func() { s3.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied")) }, "discovery-unreachable", "AccessDenied"},
		{func() { remove(token); remove(marker) }, "discovery-unreachable", "token.json is missing or damaged"},
		{func() { put(token, "garbage"); put(marker, "garbage") }, "discovery-unreachable", "token.json is missing or damaged"},
		{func() { put(token, unused); put(marker, "garbage") }, "discovery-unreachable", "shows that a cluster has used it"},
		{func() { put(token, unused) }, "unreachable", "running members register again"},
		{func() { put(token, unused); remove(marker) }, "founders-missing", "1 of 3 initial members"},
	} {
		c.damage()
		s.WantTexts(s.WantWait(s.Start(newcomer, "--cluster-size=4"), c.reason), 75, c.text)
		members[2].Kill()
		s.Boot("resume-member", members[2])
		s.Lab.WaitHealthy(3, members...)
		s.WantQuorum(members...)

		s3.SetFault(nil)
		s.WantTexts(s.Command("maintain", members[0]).Wait(), 0)
		if steps, code := s.Plan(newcomer, "--cluster-size=4"); code != 0 || !strings.Contains(strings.Join(steps, " "), "add") {
			t.Fatalf("after %q, the new host would not join: %q, exit status %d", c.text, steps, code)
		}
	}

	r := s.Elastic(newcomer, "--cluster-size=4")
	s.WantTexts(r, 0)
	newcomer.StartWith(r.Stdout)
	s.WantTexts(s.Command("promote", newcomer, "--cluster-size=4").Wait(), 0)
	s.WantQuorum(hosts...)
	s.WantTexts(s.Lab.Elastic("discovery", "show", s.Token), 0, "placeholder of cluster", newcomer.PeerURL())
}
