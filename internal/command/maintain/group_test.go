package maintain

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// fakeToken is the discovery token of a cluster whose three initial members have left. The discovery service is so slow
// that no observation gets its answer.
type fakeToken struct {
	*fakeCluster
	joiner.Discovery
	down   bool
	answer joiner.Discovery // the last one, which later observations have, like those of a host.Scanner
	joined func()           // runs after each answer
}

func newToken(c *fakeCluster, later ...string) *fakeToken {
	token := &fakeToken{fakeCluster: c, Kind: joiner.KindV3, Token: "token", Size: 3, joined: func() {}}
	var founders []joiner.ID
	for _, name := range append([]string{"f1", "f2", "f3"}, later...) {
		urls := []string{"http://" + name + ".invalid:2380"}
		token.Entries = append(token.Entries, joiner.Registration(name, urls, token.Token))
		founders = append(founders, joiner.InitialMemberID(urls, token.Token))
	}
	c.ID = joiner.InitialClusterID(founders[:3])
	c.runsHere()
	return token
}

func (f *fakeToken) Observe(ctx context.Context, _ settings.Settings) (joiner.Observation, error) {
	o, err := f.fakeCluster.Observe(ctx)
	o.Discovery = joiner.Discovery{Kind: f.Kind, Error: "context canceled"}.After(f.answer)
	return o, err
}

func (f *fakeToken) Look(context.Context) joiner.Discovery {
	defer f.joined()
	if f.down {
		return joiner.Discovery{Kind: f.Kind, Error: "connection refused"}
	}
	f.answer = f.Discovery
	return f.answer
}

func (f *fakeToken) Register(_ context.Context, e joiner.Entry) error {
	f.record("register %s", e.Value[:2])
	return errors.New("the token is full")
}

func (f *fakeToken) Forget(_ context.Context, e joiner.Entry) error {
	f.record("delete %s", e.Value[:2])
	return nil
}

func (f *fakeToken) Forgettable(joiner.Entry) error { return nil }

func (f *fakeToken) run(ctx context.Context) *Run {
	r := newRun()
	partsOf(r).Settings.Policy = joiner.Policy{Group: true, Strategy: joiner.Prune, DeadAfter: joiner.Duration(time.Minute)}
	partsOf(r).Observer, partsOf(r).Sources.Bootstrapping = f, f
	sharesObservation(ctx, r)
	return r
}

func TestTokenOfGroup(t *testing.T) {
	n4 := joiner.Member{ID: 4, PeerURLs: []string{"http://n4.invalid:2380"}, Health: joiner.Health{Following: true}}
	for name, tc := range map[string]struct {
		later  []string
		change func(*fakeToken, *Run)
		calls  string
	}{
		"up to date":   {later: []string{"n1", "n2"}},
		"full":         {later: []string{"s1"}, calls: "register n1, delete s1"},
		"a few in one": {later: []string{"n1", "s1", "s2", "s3", "s4", "s5", "s6"}, calls: "delete s1, delete s2, delete s3, delete s4, delete s5"},
		"down":         {later: []string{"s1"}, change: func(f *fakeToken, _ *Run) { f.down = true }},
		"dry run":      {later: []string{"s1"}, change: func(_ *fakeToken, r *Run) { r.DryRun = true }},
		"a host joins between the two reads": {later: []string{"n1", "n4"}, change: func(f *fakeToken, _ *Run) {
			f.joined = func() { f.Members = append(f.Members, n4) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			token := newToken(newCluster(), tc.later...)
			r := token.run(t.Context())
			if tc.change != nil {
				tc.change(token, r)
			}
			wantError(t, maintainGroup(t.Context(), r), "")
			token.wantCalls(t, tc.calls)
		})
	}
}

// A member's registration must not take a free slot, so the repair ends at the first failure.
func TestRepairEndsAtFailure(t *testing.T) {
	token := newToken(newCluster())
	token.Entries = nil
	r := token.run(t.Context())
	partsOf(r).Settings.Policy.Group = false
	wantError(t, maintainGroup(t.Context(), r), "repair the discovery token, which has free slots: the token is full")
	token.wantCalls(t, "register us")
}

func TestEvictionIsDueWithSlowService(t *testing.T) {
	token := newToken(newCluster(), "n1")
	token.Members = append(token.Members, joiner.Member{ID: 4, Name: "n4", ClientURLs: []string{"http://n4.invalid:2379"},
		Health: joiner.Health{Recorded: joiner.Duration(time.Hour)}})
	r := token.run(t.Context())
	r.DryRun = true
	wantError(t, maintainGroup(t.Context(), r), "")
	const want = `evict member 4 ("n4"), unless it proves to be alive`
	if got := format.Join(r.report.Done, "; ", func(a Action) string { return a.Text }); got != want {
		t.Errorf("it would do %q, want %q", got, want)
	}
}
