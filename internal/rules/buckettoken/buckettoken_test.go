package buckettoken

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	ref    = Ref{URL: "s3://backups/etcd/3-0123456789abcdef0123456789abcdef", Size: 3}
	secret = signed.Keys{"5e1c07aa": []byte("the secret")}
	other  = signed.Keys{"0badc0de": []byte("another secret")}
)

// host returns the registration of "NAME" or "NAME@ADDRESS".
func host(name string) joiner.Entry {
	name, address, _ := strings.Cut(name, "@")
	if address == "" {
		address = name
	}
	return joiner.Registration(name, []string{"https://" + address + ":2380"}, ref.URL)
}

// after returns the token after these hosts have registered. A host with the suffix "!" is overdue.
func after(t *testing.T, hosts string) *Token {
	t.Helper()
	token := ref.ParseToken(New().Encode())
	for name := range strings.FieldsSeq(hosts) {
		name, overdue := strings.CutSuffix(name, "!")
		if next, _ := ref.Claim(token, host(name), overdue); next != nil {
			token = ref.ParseToken(next.Encode())
		}
		if token == nil {
			t.Fatalf("%s has damaged the token in %q", name, hosts)
		}
	}
	return token
}

func TestClaim(t *testing.T) {
	for _, c := range []struct {
		hosts, confirmed, unconfirmed string
		complete                      bool
	}{
		{"a b a", `"a", "b"`, ``, false},
		{"a b c", `"c"`, `"a", "b"`, false},
		{"a b c c a", `"a", "c"`, `"b"`, false},
		{"a b c a b", `"a", "b", "c"`, ``, true},
		{"a b c a b d! a@x!", `"a", "b", "c"`, ``, true},
		{"a b c d", `"c"`, `"a", "b"`, false},
		{"a b c d!", `"c", "d"`, ``, false},
		{"a b c a d!", `"d"`, `"a", "c"`, false},
		{"a b c d! e c d", `"c", "d", "e"`, ``, true},
		{"a a@x", `"a"`, ``, false},
		{"a x@a", `"a"`, ``, false},
		{"a a@x!", ``, `"a"`, false},
		{"a a@x! a a@x", `"a"`, ``, false},
		{"a x@a! x@a!", `"x"`, ``, false},
	} {
		token := after(t, c.hosts)
		confirmed, unconfirmed := names(token.registrations(true)), names(token.registrations(false))
		if confirmed != c.confirmed || unconfirmed != c.unconfirmed || token.Complete != c.complete {
			t.Errorf("%s: confirmed %s, unconfirmed %s, complete %v", c.hosts, confirmed, unconfirmed, token.Complete)
		}
		if d := (State{Ref: ref, Token: token}).Discovery(); (d.Origin() != 0) != c.complete {
			t.Errorf("%s: joiner sees %+v", c.hosts, d)
		}
	}

	if next, err := ref.Claim(nil, host("a"), true); next != nil || err == nil {
		t.Errorf("a host creates a missing token: %+v, %v", next, err)
	}
}

func TestDamagedTokens(t *testing.T) {
	a, b, c := Entry{host("a"), true}, Entry{host("b"), true}, Entry{host("c"), true}
	for name, token := range map[string]Token{
		"another format":           {Format: 2},
		"complete with free slots": {Format: 1, Complete: true, Entries: []Entry{a, b}},
		"full but not complete":    {Format: 1, Entries: []Entry{a, b, c}},
		"a name twice":             {Format: 1, Entries: []Entry{a, {host("a@x"), true}}},
		"of another token":         {Format: 1, Entries: []Entry{{joiner.Registration("a", []string{"https://a:2380"}, "other"), true}}},
		"an open placeholder":      {Format: 1, Entries: []Entry{{joiner.Placeholders(7, 1)[0], true}}},
	} {
		if ref.ParseToken(token.Encode()) != nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestAppendAndForget(t *testing.T) {
	complete := after(t, "a b c a b")
	origin := ref.origin(complete)
	joined := ref.Append(complete, origin, host("d"))
	if !slices.Equal(joined.all(), append(complete.all(), host("d"))) || ref.Append(joined, origin, host("d")) != nil {
		t.Errorf("after a join: %+v", joined)
	}

	if ref.Forget(joined, host("a")) != nil || !slices.Equal(ref.Forget(joined, host("d")).all(), complete.all()) {
		t.Error("only the later registration must be deleted")
	}

	for _, old := range []*Token{nil, after(t, "x y"), after(t, "x y z x y")} {
		repaired := ref.ParseToken(ref.Append(old, origin, host("d")).Encode())
		if want := slices.Concat(joiner.Placeholders(origin, 3), old.all(), []joiner.Entry{host("d")}); !slices.Equal(repaired.all(), want) || ref.origin(repaired) != origin {
			t.Errorf("%+v is repaired as %+v", old, repaired)
		}
	}
}

func markerOf(origin joiner.ID, signers signed.Keys, age time.Duration) Heartbeat {
	return ref.ParseMarker(secret, Marker{Format: 1, Token: ref.URL, Origin: origin, Cluster: origin}.Encode(signers), age)
}

// TestState checks what a new host, a member of cluster 7 and status make of a bucket.
func TestState(t *testing.T) {
	const waits, foreign = 0, 0
	unused, complete := after(t, "a"), after(t, "a b c a b")
	ofToken, garbage := ref.origin(complete), ref.ParseMarker(secret, []byte("garbage"), time.Hour)
	for name, c := range map[string]struct {
		State
		leadsTo, repairedAs joiner.ID
		phase               Phase
	}{
		"emptied":                       {State{}, waits, 7, Unknown},
		"garbage":                       {State{Token: unused, Heartbeat: garbage}, waits, 7, Down},
		"only snapshots":                {State{Token: unused, HasSnapshots: true}, waits, 7, Down},
		"only a manifest":               {State{HasSnapshots: true, SnapshotOrigin: 8}, 8, 7, Down},
		"token set back":                {State{Token: unused, Heartbeat: markerOf(7, secret, 0)}, 7, 7, Running},
		"token replaced":                {State{Token: complete, Heartbeat: markerOf(7, secret, HeartbeatTTL)}, 7, 7, Down},
		"forged marker":                 {State{Token: unused, Heartbeat: markerOf(8, other, 0)}, 8, 7, Running},
		"forged marker, complete token": {State{Token: complete, Heartbeat: markerOf(7, other, 0)}, ofToken, foreign, Running},
		"marker of another cluster":     {State{Heartbeat: markerOf(8, secret, 0)}, 8, foreign, Running},
		"token of another cluster":      {State{Token: complete}, ofToken, foreign, Forming},
	} {
		c.Ref = ref
		if d := c.Discovery(); d.Origin() != c.leadsTo || (d.Error != "") != (c.leadsTo == waits) {
			t.Errorf("%s: a new host sees %+v", name, d)
		}
		if _, origin, err := c.Beat(joiner.RunningMember{Cluster: 7}, false); origin != c.repairedAs || (err != nil) != (origin == foreign) {
			t.Errorf("%s: a member repairs it as %s: %v", name, origin, err)
		}
		if text, _ := c.ExplainAbsence(); c.Phase() != c.phase || (text == "") != (c.phase == Unknown) {
			t.Errorf("%s: phase %d: %s", name, c.Phase(), text)
		}
	}
}

func TestHeartbeat(t *testing.T) {
	member, successor := joiner.RunningMember{Cluster: 7}, joiner.RunningMember{Cluster: 9, Origin: 7}
	beat := func(h Heartbeat, m joiner.RunningMember, stops bool) Heartbeat {
		t.Helper()
		marker, _, err := State{Ref: ref, Heartbeat: h}.Beat(m, stops)
		if err != nil {
			t.Fatal(err)
		}
		if marker == nil {
			return h
		}
		return ref.ParseMarker(secret, marker.Encode(secret), 0)
	}

	recent := markerOf(7, secret, HeartbeatInterval-time.Second)
	if beat(recent, member, false) != recent || beat(markerOf(7, secret, HeartbeatInterval), member, false).Age != 0 {
		t.Error("the marker must be written exactly when it is due")
	}

	stopped := beat(recent, member, true)
	if stopped.Alive() || !beat(stopped, member, false).Alive() {
		t.Error("the marker must be stopped until another member writes it")
	}

	if stopped.Verified = false; !stopped.Alive() {
		t.Error("an unverified marker ends the heartbeat")
	}

	restored := beat(recent, successor, false)
	if restored.Origin != 7 || restored.Cluster != 9 || beat(restored, joiner.RunningMember{Cluster: 9}, true).Origin != 7 {
		t.Errorf("a successor writes %+v", restored)
	}

	if h := (Ref{URL: "s3://other", Size: 3}).ParseMarker(secret, recent.Encode(secret), 0); h.Verified || h.Origin != 0 {
		t.Errorf("the marker of another token is read as %+v", h)
	}
}

// TestSamples reads the stored formats. The samples must never be rewritten.
func TestSamples(t *testing.T) {
	read := func(name string) []byte {
		stored, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.TrimSpace(stored)
	}

	if got, want := ref.ParseToken(read("token-1.json")), after(t, "a b c a"); got == nil || !bytes.Equal(got.Encode(), want.Encode()) {
		t.Errorf("the token is read as %+v, want %s", got, want.Encode())
	}

	both := signed.Keys{"5e1c07aa": secret["5e1c07aa"], "0badc0de": other["0badc0de"]}
	want := Heartbeat{Marker{1, 5, ref.URL, 0xbed5749cfd4adebc, 0xc0ffee, true}, true, true, false, 0}
	for _, keys := range []signed.Keys{secret, both, nil} {
		if got := ref.ParseMarker(keys, read("cluster-1.json"), 0); got != want {
			t.Errorf("with the secrets %q, the marker is read as %+v", keys.IDs(), got)
		}
	}
}
