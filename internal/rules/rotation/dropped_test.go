package rotation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
)

func newCA(t *testing.T) *secret.CA {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

func TestOpenDropped(t *testing.T) {
	old, next, other := newCA(t), newCA(t), newCA(t)
	forge := func(by *secret.CA, r secret.Revocation) []byte {
		payload, _ := json.Marshal(record{Dropped: secret.Dropped{r}})
		return signed.Sign(secret.CAs{by}.SigningKeys(), records.DroppedSecrets.Kind, payload)
	}

	good := SignDropped(secret.CAs{next}, secret.Dropped{old.Revocation()})
	renamed, resigned := old.Revocation(), next.Revocation()
	renamed.ID, resigned.Signature = next.ID, old.Revocation().Signature
	for _, c := range []struct {
		name  string
		value []byte
		want  []string
	}{
		{"the new secret drops the old one", good, []string{old.ID}},
		{"the thief names the new secret", forge(old, secret.Revocation{ID: next.ID}), nil},
		{"the thief renames his own entry", forge(old, renamed), nil},
		{"the thief signs for the new key", forge(old, resigned), nil},
		{"the thief drops the old secret early", forge(old, old.Revocation()), nil},
		{"another cluster has signed it", forge(other, old.Revocation()), nil},
		{"it is cut", good[:len(good)/2], nil},
		{"there is none", nil, nil},
	} {
		for _, file := range []secret.CAs{{old, next}, {next, old}} {
			if got := VerifyDropped(file, c.value).IDs(); !slices.Equal(got, c.want) {
				t.Errorf("%s: %v are dropped, want %v", c.name, got, c.want)
			}
		}
	}
}

func TestLongRecordIsStillValid(t *testing.T) {
	var all secret.Dropped
	for range 2 * maxRecorded {
		all = all.With(newCA(t).Revocation())
	}
	file := secret.CAs{newCA(t), newCA(t)}
	recorded := VerifyDropped(file, SignDropped(file, all))
	if !slices.Equal(recorded.IDs(), all[maxRecorded:].IDs()) || len(Unrecorded(all, recorded)) > 0 {
		t.Errorf("the record has %d entries, and lacks %d", len(recorded), len(Unrecorded(all, recorded)))
	}
}

// The sample is never rewritten: every later release must read it.
func TestDroppedSample(t *testing.T) {
	cas, err := secret.ReadFile("../../secret/testdata/format1.secret")
	if err != nil {
		t.Fatal(err)
	}
	sample, err := os.ReadFile("testdata/dropped.json")
	if err != nil {
		t.Fatal(err)
	}
	dropped := VerifyDropped(cas, sample)
	if !slices.Equal(dropped.IDs(), []string{"ca34be25"}) || !bytes.Equal(SignDropped(cas, dropped), bytes.TrimSpace(sample)) {
		t.Errorf("the sample has %v, and is written as %s", dropped.IDs(), SignDropped(cas, dropped))
	}
}

func TestRetiring(t *testing.T) {
	old, next := newCA(t), newCA(t)
	both := secret.CAs{old, next}
	stored := SignDropped(both, nil, old.Revocation())
	for _, file := range []secret.CAs{both, {next, old}, {next}} {
		if got := VerifyRetiring(file, stored).IDs(); !slices.Equal(got, []string{old.ID}) || len(VerifyDropped(file, stored)) > 0 {
			t.Errorf("with %s, %v are retiring, and %v are dropped", file, got, VerifyDropped(file, stored).IDs())
		}
	}

	if got := VerifyRetiring(secret.CAs{old}, stored); len(got) > 0 {
		t.Errorf("after the rotation was cancelled, %v are retiring", got.IDs())
	}

	if got := VerifyRetiring(both, SignDropped(secret.CAs{old}, nil, old.Revocation())); len(got) > 0 {
		t.Errorf("the old secret alone has retired %v", got.IDs())
	}
}

// The sample is never rewritten: every later release must read it.
func TestRetiringSample(t *testing.T) {
	cas, err := secret.ReadFile("../../secret/testdata/format1.secret")
	if err != nil {
		t.Fatal(err)
	}
	sample, err := os.ReadFile("testdata/retiring.json")
	if err != nil {
		t.Fatal(err)
	}
	retiring := VerifyRetiring(cas, sample)
	if !slices.Equal(retiring.IDs(), []string{"ca34be25"}) || !bytes.Equal(SignDropped(cas, nil, retiring...), bytes.TrimSpace(sample)) {
		t.Errorf("the sample has %v, and is written as %s", retiring.IDs(), SignDropped(cas, nil, retiring...))
	}
}

func TestSeenDropped(t *testing.T) {
	for _, c := range []struct {
		name, members string
		size          int
		want          string
	}{
		{"the rotation is finished", "b/b/a b/b/a b/b/a", 3, "a"},
		{"one was reverted", "b/b/a b/b/a a/a", 3, "a"},
		{"this host is starting", "b/b/a b/b/a", 3, "a"},
		{"one has dropped it early", "b/b/a ab/b/a ab/b/a", 3, ""},
		{"the first step has not begun", "a/a a/a a/a", 3, ""},
		{"the thief has added a member", "a/a/b", 2, ""},
		{"the new secret was given up before it signed", "a/a a/a down", 3, ""},
		{"they sign with a secret that this host cannot verify", "c/c/a c/c/a", 2, ""},
	} {
		if got := strings.Join(members(c.members).SeenDropped([]string{"a", "b"}, c.size), ""); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestOneHostDoesNotDropForAll(t *testing.T) {
	for all, want := range map[string]bool{"b/b ab/b ab/b": false, "b/b down down": false, "b/b b/b ab/b": true} {
		if got := members(all).MostDistrust("a", 3); got != want {
			t.Errorf("%s: %t", all, got)
		}
	}
}

func TestReplacement(t *testing.T) {
	for _, c := range []struct{ name, given, has, others, want string }{
		{"reverted", "b", "a", "b/b/a b/b/a", "b"},
		{"reverted, and given both lines", "ab", "a", "b/b/a down", "b"},
		{"reverted to before two rotations", "c", "a", "c/c/b down", "c"},
		{"two of three are reverted", "b", "a", "a/a b/b/a", "b"},
		{"the rotation is under way", "b", "a", "ab/b/a ab/b/a", ""},
		{"nobody answers", "b", "a", "down down", ""},
		{"another cluster's secret", "x", "a", "a/a a/a", ""},
		{"a healthy host is given the secret of a reverted one", "a", "b", "a/a b/b", ""},
		{"the same with two reverted ones", "a", "b", "a/a a/a b/b/a", ""},
	} {
		if got := members(c.others).Replacement(strings.Split(c.given, ""), []string{c.has}); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// This host has the secret b, and a is dropped.
func TestNoStepLeadsBackToADroppedSecret(t *testing.T) {
	for _, c := range []struct {
		members  string
		recorded []string
		want     string
	}{
		{"b/b/a b/b/a a/a", nil, "replace [n2]"},
		{"b/b b/b a/a", []string{"a"}, "replace [n2]"},
		{"b/b/a a/a a/a", nil, "replace [n1 n2]"},
		{"b/b b/b ab/a", []string{"a"}, "replace [n2]"},
		{"b/b b/b ab/b", []string{"a"}, "drop [n2]"},
	} {
		all := members(c.members).WithDropped(c.recorded)
		for i := range all { // this host can probe only with its own secret
			all[i].Accepts = slices.DeleteFunc(all[i].Accepts, func(id string) bool { return id != "b" })
		}
		p := ProgressOf([]string{"b"}, all)
		if got := fmt.Sprint(p.Next, " ", p.Remaining.Names()); got != c.want || p.New != "b" || p.Old != "a" {
			t.Errorf("%s: %s from %s to %s, want %s", c.members, got, p.Old, p.New, c.want)
		}
		route, err := RouteOf([]string{"b"}, all, false)
		if p.Next == Replace && (err == nil || !strings.Contains(err.Error(), "give their hosts the secret b")) {
			t.Errorf("%s: secret rotate would run %v: %v", c.members, route.Stages, err)
		}
	}
}
