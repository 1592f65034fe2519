package membership

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestResize grows a cluster whose hosts all stay configured for three members. Then it checks that the stored size
// survives the beginning of a secret rotation, and that a forged size is ignored.
func TestResize(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(5, version)
			l := scenario.NewSecretGroup(s, hosts[:3])
			l.BootAll(scenario.BootstrapReasons, "flags", hosts[:3], "--new")
			l.WaitVoters(3)
			maintainUntil(l, hosts[1], "resize --dry-run 5", "overrides the 3 in its own configuration")

			l.WantOutput(hosts[0], 0, "resize --dry-run 5", "would have the size 5")
			l.WantOutput(hosts[3], 75, "plan", "the limit is 3", "elastic-etcd resize 5")
			l.WantOutput(hosts[0], 0, "resize 4", "has the size 4", "uses this size, which overrides the 3 in its own configuration", "may still use its own configuration", "use 3 or 5", "--cluster-size 4")
			l.BootAll("join-listed", "flags", hosts[3:4])
			l.WaitVoters(4)
			l.WantOutput(hosts[4], 75, "plan --cluster-size=7", "the limit is 4 (set by elastic-etcd resize)")
			l.WantOutput(hosts[0], 0, "status", "the size is 4", `overrides the size configured on "`+hosts[1].Addr+`" (3)`)
			l.WantOutput(hosts[2], 0, "resize 3", "(before: 4)", "elastic-etcd leave")

			old := l.CAs()
			var status struct{ Cluster joiner.ID }
			must(l, json.Unmarshal([]byte(l.WantOutput(hosts[0], 0, "status -o=json", `"members": 3`)), &status))
			id := status.Cluster
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + hosts[0].Addr + ":2379"}, TLS: old.ClientTLS(secret.Admin())})
			must(l, err)
			defer c.Close()
			lease, err := c.Grant(t.Context(), 600)
			must(l, err)
			_, err = c.Put(t.Context(), rollout.CurrentKey, string(rollout.Order{Cluster: id, Title: "restart --all"}.Sign(old.SigningKeys())), clientv3.WithLease(lease.ID))
			must(l, err)
			l.WantOutput(hosts[0], 75, "resize 5", `"restart --all" is running`)
			_, err = c.Revoke(t.Context(), lease.ID)
			must(l, err)

			second := l.Lab.Elastic("secret", "new").Stdout
			must(l, os.WriteFile(l.SecretFile, []byte(old[0].Secret().Reveal()+"\n"+second), 0o600))
			l.WantOutput(hosts[0], 0, "status", "the size is 3")
			maintainUntil(l, hosts[0], "", "sign the size 3")
			key, err := c.Get(t.Context(), joiner.SizeKey)
			must(l, err)
			if found := rollout.VerifySize(l.CAs()[1:].SigningKeys(), id, key.Kvs[0].Value); found.Size != 3 {
				t.Fatalf("without the old secret, the size is %+v", found)
			}

			_, err = c.Put(t.Context(), joiner.SizeKey, string(rollout.SignSize(nil, id, 9)))
			must(l, err)
			l.WantOutput(hosts[4], 75, "-o=flags", "is ignored", "not signed", "the limit is 3 (--cluster-size)")
			l.WantOutput(hosts[0], 0, "resize --unset -o=json", `"size": null`)
			l.WantOutput(hosts[0], 0, "status -o=json", `"size": null`)
		})
	}
}

// maintainUntil repeats maintain, as its timer does, until the output contains text. If command is not empty, it runs
// after each maintain, and its output is checked instead. The repetition is needed because a run may find no quorum on
// a busy machine.
func maintainUntil(l *scenario.SecretGroup, h *cluster.Host, command, text string) {
	l.Helper()
	l.Lab.WaitFor(text, func(context.Context) error {
		r := l.StartElastic(h, "maintain").Wait()
		if command != "" {
			r = l.StartElastic(h, strings.Fields(command)...).Wait()
		}
		if !strings.Contains(r.Stdout+r.Stderr, text) {
			return errors.New(r.String())
		}
		return nil
	})
}

func must(l *scenario.SecretGroup, err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}
