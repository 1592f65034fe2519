package secretrotate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// testCluster runs the handlers of three hosts, each of which has both secrets in its file.
type testCluster struct {
	hosts            []*testHost
	old, next        *secret.CA
	coordinatorIndex int
	permitsLeft      int  // how many permits are granted before an interruption; negative for no interruption
	deaf             bool // no task has an effect
	log              []string
}

func newTestCluster(t *testing.T) *testCluster {
	c := &testCluster{permitsLeft: -1}
	c.old, c.next = newSecrets(t)
	for _, name := range []string{"a", "b", "c"} {
		h := newTestHost(t, name, c.old)
		h.write(c.old, c.next)
		c.hosts = append(c.hosts, h)
	}
	return c
}

func (c *testCluster) Observe(context.Context) (secrets []string, members rotation.Members, err error) {
	for _, h := range c.hosts {
		members = append(members, h.member)
	}
	return c.hosts[c.coordinatorIndex].secrets(), members, nil
}

func (c *testCluster) RenewSignatures(context.Context) error {
	c.log = append(c.log, "resign")
	return nil
}

func (c *testCluster) RunTask(ctx context.Context, t rollout.Task) error {
	c.log = append(c.log, string(t.Verb))
	for _, h := range c.hosts {
		if c.permitsLeft--; c.permitsLeft == -1 {
			return exit.NotNow(errors.New("interrupted"))
		}
		switch {
		case c.deaf:
		case t.Verb != rollout.Restart:
			if err := h.part().Do(ctx, t, restart.Local()); err != nil {
				return err
			}
		case !slices.Equal(h.member.Trusts, h.secrets()):
			_ = h.Restart(ctx, restart.Options{})
		}
	}

	return t.Validate()
}

func (c *testCluster) run(w Rotator) (Result, error) {
	c.log = nil
	w.World, w.File, w.Announce = c, "/etc/the secret", func(string) {}
	return w.Run(context.Background())
}

func (c *testCluster) wantFinished(t *testing.T, r Result, err error) {
	t.Helper()
	for _, h := range c.hosts {
		only := []string{c.next.ID}
		if !r.Finished || err != nil || !slices.Equal(h.secrets(), only) || !slices.Equal(h.member.Trusts, only) || h.restarts != 2 {
			t.Fatalf("%+v has %v after %d restarts: %+v, %v", h.member, h.secrets(), h.restarts, r, err)
		}
	}
}

var patroni = etcdauth.Applications{Exist: true, Clients: []string{"patroni", "-a b/c"}}

func TestWithoutApplications(t *testing.T) {
	c := newTestCluster(t)
	r, err := c.run(Rotator{})
	c.wantFinished(t, r, err)
	if got := fmt.Sprint(c.log, r.Completed, r.FinalAdvice); got != "[resign restart resign prefer resign drop] [trust sign drop] <nil>" {
		t.Error(got)
	}
	_, err = c.run(Rotator{})
	if exit.Code(err) != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), "elastic-etcd secret new >>'/etc/the secret'") {
		t.Errorf("with one secret: %v", err)
	}
}

func TestConfirmationIsValidForOneStep(t *testing.T) {
	c := newTestCluster(t)
	for _, run := range []struct {
		confirmed, waits rotation.Confirmation
		taken            string
	}{
		{rotation.NewCertificates, rotation.BothCAs, "[trust]"},
		{"", rotation.BothCAs, "[]"},
		{rotation.BothCAs, rotation.NewCertificates, "[sign]"},
		{rotation.BothCAs, rotation.NewCertificates, "[]"},
	} {
		r, err := c.run(Rotator{Applications: patroni, Confirmed: run.confirmed})
		if exit.Code(err) != joiner.ExitNeedsHuman || !strings.HasSuffix(err.Error(), "--clients-have="+string(run.waits)) || fmt.Sprint(r.Completed) != run.taken {
			t.Fatalf("%+v: took %v: %v", run, r.Completed, err)
		}
		const commands = "  elastic-etcd client renew patroni --out etcd-patroni\n  elastic-etcd client renew --out 'etcd--a%20b%2Fc' -- '-a b/c'\n"
		if got := output.TextOf(report{Rotation: r}); !strings.HasSuffix(got, commands) {
			t.Errorf("%+v: got\n%swant it to end with\n%s", run, got, commands)
		}
	}

	r, err := c.run(Rotator{Applications: patroni, Confirmed: rotation.NewCertificates})
	c.wantFinished(t, r, err)
	if got := output.TextOf(report{Rotation: r}); !strings.Contains(got, writeCAs) {
		t.Errorf("got\n%swant the command %q, which removes the old CA", got, writeCAs)
	}
}

// New certificates cannot be issued before the members sign with the new secret, so a flag that confirms them at the
// start is ignored.
func TestPrompt(t *testing.T) {
	c := newTestCluster(t)
	var asked []rotation.Confirmation
	w := Rotator{Applications: patroni, Confirmed: rotation.NewCertificates, Ask: func(_ context.Context, q Question) bool {
		asked = append(asked, q.Needs)
		return len(asked) > 1
	}}

	if r, err := c.run(w); err == nil || fmt.Sprint(r.Completed) != "[trust]" {
		t.Fatalf("after a no it took %v: %v", r.Completed, err)
	}

	r, err := c.run(w)
	c.wantFinished(t, r, err)
	if fmt.Sprint(asked) != "[both-cas both-cas new-certificates]" {
		t.Errorf("asked %v", asked)
	}
}

func TestResumesAfterAnyInterruption(t *testing.T) {
	for permitsLeft := range 9 {
		for coordinatorIndex := range 3 {
			c := newTestCluster(t)
			c.permitsLeft, c.coordinatorIndex = permitsLeft, coordinatorIndex
			if _, err := c.run(Rotator{}); err == nil {
				t.Fatalf("%d permits were enough", permitsLeft)
			}
			r, err := c.run(Rotator{})
			c.wantFinished(t, r, err)
		}
	}
}

func TestStepWithoutEffect(t *testing.T) {
	c := newTestCluster(t)
	c.deaf = true
	if _, err := c.run(Rotator{}); exit.Code(err) != joiner.ExitNotNow || !strings.Contains(err.Error(), "is not visible on a, b, c") {
		t.Errorf("after %v: %v", c.log, err)
	}
}

func TestDryRun(t *testing.T) {
	c := newTestCluster(t)
	c.deaf = true
	r, err := c.run(Rotator{Applications: patroni, DryRun: true})
	if err != nil || slices.Contains(c.log, "resign") {
		t.Errorf("got the actions %v and the error %v, want no change and no error", c.log, err)
	}

	text := output.TextOf(report{DryRun: true, Rotation: r})
	for phrase, want := range map[string]int{"\nStep ": 3, "Waits for your confirmation": 2} {
		if got := strings.Count(text, phrase); got != want {
			t.Errorf("got %q %d times, want %d:\n%s", phrase, got, want, text)
		}
	}
}
