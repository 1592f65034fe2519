package rotation

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// members parses "TRUSTS/SIGNS[/AFTER]" for each member, with one letter for each secret, and o for the cluster's own
// CA. "down" is a member that does not answer, and the prefix "http:" means http on both ports.
func members(text string) (all Members) {
	cas := func(letters string) (ids []string) {
		for _, letter := range letters {
			ids = append(ids, strings.Replace(string(letter), "o", OwnCA, 1))
		}
		return ids
	}

	for i, word := range strings.Fields(text) {
		m := Member{Name: fmt.Sprint("n", i), Answers: word != "down"}
		word, m.PlainPeers = strings.CutPrefix(word, "http:")
		if parts := strings.Split(word+"//", "/"); m.Answers {
			m.Trusts, m.Accepts, m.Signs, m.FormerSecret = cas(parts[0]), cas(strings.ReplaceAll(parts[0], "o", "")), cas(parts[1]), parts[2]
		}
		m.PlainClients = m.PlainPeers
		all = append(all, m)
	}

	return all
}

func TestChoose(t *testing.T) {
	for _, c := range []struct{ name, file, signs, members, want string }{
		{"the old one is first", "ab", "a", "ab/a ab/a", "a"},
		{"one does not accept", "ba", "a", "ab/a a/a", "a waits"},
		{"one is down", "ba", "a", "ab/b down", "a waits"},
		{"all accept", "ba", "a", "ab/a ab/a", "b after a"},
		{"the only member", "ba", "a", "", "b after a"},
		{"it stays while one is down", "ba", "b", "ab/a down", "b"},
		{"the others have dropped the old one", "ab", "a", "b/b b/b", "b after a waits"},
		{"a new host before step 2", "ba", "", "ab/a ab/a down", "a waits"},
		{"a new host after step 2", "ab", "", "ab/b/a ab/b/a down", "b after a waits"},
		{"the first new host of step 2", "ba", "", "ab/a/z ab/a/z", "b after a"},
		{"a new host that goes back", "ab", "", "ab/b/a ab/b/a", "a"},
		{"dropped during step 1", "b", "a", "ab/a a/a", "a keeps a waits"},
		{"dropped during step 2", "b", "a", "ab/a ab/a", "b after a keeps a"},
		{"dropped while one is down", "b", "b", "ab/b down", "b keeps a"},
		{"its own signer is dropped", "b", "a", "a/o a/o", "a keeps a waits"},
		{"dropped in time", "b", "b", "ab/b b/b", "b"},
	} {
		choice := Choose(Host{Secrets: strings.Split(c.file, ""), Trusts: []string{"a", "b"}, Signs: c.signs}, members(c.members))
		got := choice.Signs
		if choice.FormerSecret != "" {
			got += " after " + choice.FormerSecret
		}
		if choice.TooEarlyWarning != "" {
			got += " keeps " + strings.Join(choice.StillTrusted, "")
		}
		if choice.WaitReason != "" {
			got += " waits"
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// After the second step, the hosts get the secret file of the first step again, for example from the operator's copy.
func TestOldCopyKeepsTheDirection(t *testing.T) {
	h := Host{Secrets: []string{"a", "b"}, Trusts: []string{"a", "b"}, Signs: "b", FormerSecret: "a"}
	c := Choose(h, members("ab/b/a ab/b/a"))
	back := "ab/" + c.Signs + "/" + c.FormerSecret
	for _, all := range []string{back + " ab/b/a", back + " " + back} {
		if p := ProgressOf(h.Secrets, members(all)); p.New != "b" || p.Next != Sign {
			t.Errorf("members %s: the next step is %s, towards %s", all, p.Next, p.New)
		}
	}
	h.Secrets = []string{"a"}
	if c := Choose(h, members("ab/b/a ab/b/a")); c.Signs != "a" || c.FormerSecret != "b" {
		t.Errorf("a host that gives the new secret up: %+v", c)
	}
}

// The group launches a host from the user data of the first step. The members of a running host include its own.
func TestOldUserData(t *testing.T) {
	for _, c := range []struct{ name, signs, members, want string }{
		{"during step 2, which can be rolled back", "", "ab/a ab/b/a ab/b/a", "a"},
		{"it stays there until it is replaced", "a", "ab/a ab/b/a ab/b/a", "a"},
		{"after step 2", "", "ab/b/a ab/b/a", "b"},
		{"its maintain does not go back", "b", "ab/b/a ab/b/a ab/b/a", "b"},
		{"during step 3", "", "b/b ab/b/a down", "b"},
	} {
		got := Choose(Host{Secrets: []string{"a", "b"}, Signs: c.signs, InGroup: true}, members(c.members))
		if got.Signs != c.want || got.WaitReason != "" {
			t.Errorf("%s: %+v, want %s", c.name, got, c.want)
		}
	}
}

func TestGroupAdvice(t *testing.T) {
	for _, c := range []struct{ files, members, userData, hosts, also string }{
		{"ab ba", "a/a a/a", "first a, then b", "n0, n1", "need nothing"},
		{"ab ba a", "a/a ab/a", "first a, then b", "n0", "your secret file"},
		{"ab ba", "ab/a down", "first a, then b", "n1 (no answer)", "first let the group replace"},
		{"ab ba b", "ab/a ab/b/a", "first b, then a", "n0", "both CAs"},
		{"ab ba b", "ab/b/a ab/b/a", "one line: b", "n0, n1", "a new certificate"},
		{"ab ba b", "b/b ab/b/a", "one line: b", "n1", "a new certificate"},
		{"a", "ab/a ab/a", "one line: a", "n0, n1", "if b is the new secret, add it"},
	} {
		for file := range strings.FieldsSeq(c.files) {
			secrets := strings.Split(file, "")
			a := ProgressOf(secrets, members(c.members)).Advise(HostSetup{InGroup: true, Secrets: secrets})
			text, commands := a.Split()
			text += "\n"
			lacks := func(want string) bool { return !strings.Contains(text, want) }
			if lacks(c.userData+"\n") || lacks("these hosts: "+c.hosts+"\n") || lacks(c.also) || len(commands) > 0 {
				t.Errorf("file %s, members %s: %s%q", file, c.members, text, commands)
			}
		}
	}
}

func TestChooseWithoutMembers(t *testing.T) {
	c := Choose(Host{Secrets: []string{"b"}, Trusts: []string{"a", "b"}, Signs: "a", KnowsNoMembers: true}, nil)
	if c.Signs != "a" || !slices.Equal(c.StillTrusted, []string{"a"}) {
		t.Errorf("a host that can ask nobody has changed something: %+v", c)
	}
	c = Choose(Host{Secrets: []string{"b"}, Trusts: []string{"a", "b"}, Signs: "b", KnowsNoMembers: true}, nil)
	if !slices.Equal(c.StillTrusted, []string{"a"}) {
		t.Errorf("a host that can ask nobody stops trusting a secret: %+v", c)
	}
}

// Without the secret, a host cannot test whether the members accept it, so it must rely on their list of trusted CAs.
func TestCertificateOfARemovedSecretStays(t *testing.T) {
	all := members("ab/a a/a")
	all[0].Accepts, all[1].Accepts = []string{"b"}, nil
	if c := Choose(Host{Secrets: []string{"b"}, Trusts: []string{"a", "b"}, Signs: "a"}, all); c.Signs != "a" || !strings.Contains(c.TooEarlyWarning, "put that line back") {
		t.Errorf("got %+v", c)
	}
}

func TestSettled(t *testing.T) {
	for _, c := range []struct {
		file, trusts, signs string
		want                bool
	}{{"a", "a", "a", true}, {"a", "", "", true}, {"ab", "a", "a", false}, {"a", "ab", "a", false}, {"a", "a", "b", false}} {
		h := Host{Secrets: strings.Split(c.file, ""), Trusts: strings.Split(c.trusts, ""), Signs: c.signs}
		if h.HasSingleSecret() != c.want {
			t.Errorf("%+v is settled: %t", h, !c.want)
		}
	}
}

func TestProgress(t *testing.T) {
	for _, c := range []struct{ file, members, want string }{
		{"a", "a/a a/a down", ""},
		{"b", "b/b/a b/b/a", ""},
		{"a", "a/ao a/ao", ""},
		{"ab", "ab/a a/a", "rotation a>b trust [n1]"},
		{"ba", "ab/a a/a", "rotation a>b trust [n1]"},
		{"ab", "ab/a down", "rotation a>b trust [n1 (no answer)]"},
		{"a", "a/a ab/a", "rotation a>b trust [n0]"},
		{"ab", "ab/a ab/a", "rotation a>b sign [n0 n1]"},
		{"ab", "ab/a ab/b/a", "rotation a>b sign [n0]"},
		{"ba", "ab/b/a down", "rotation a>b sign [n1 (no answer)]"},
		{"ba", "ab/b/a ab/b/a", "rotation a>b drop [n0 n1]"},
		{"ba", "ab/b/a b/b/a", "rotation a>b drop [n0]"},
		{"b", "b/b/a ab/b/a", "rotation a>b drop [n1]"},
		{"b", "ab/b/a ab/a", "rotation a>b sign [n1]"},
		{"b", "ab/a a/a", "rotation a>b restore [n0 n1]"},
		{"a", "ab/b/a ab/b/a", "rotation b>a restore [n0 n1]"},
		{"a", "ab/a ab/a", "rotation b>a drop [n0 n1]"},
		{"ba", "ab/b/a a/a", "rotation a>b trust [n1]"},
		{"ab", "ab/b/a ab/b/a", "rotation a>b drop [n0 n1]"},
		{"ab", "oab/o oab/o", "from-own-ca >a sign [n0 n1]"},
		{"a", "http:a/a http:a/a", "from-http >a sign [n0 n1]"},
		{"a", "a/a down http:a/a", "from-http >a sign [n2]"},
		{"a", "o/o down", "from-own-ca >a trust [n0 n1 (no answer)]"},
		{"a", "/o /o", "from-own-ca >a trust [n0 n1]"},
		{"a", "http:a/a http:", "from-http >a trust [n1]"},
		{"a", "a/a http:a/a", "from-http >a sign [n1]"},
		{"a", "oa/o o/o", "from-own-ca >a trust [n1]"},
		{"a", "oa/o oa/a", "from-own-ca >a sign [n0]"},
		{"a", "a/a oa/a", "from-own-ca >a drop [n1]"},
	} {
		var got string
		if p := ProgressOf(strings.Split(c.file, ""), members(c.members)); p != nil {
			got = fmt.Sprintf("%s %s>%s %s %v", p.Procedure, p.Old, p.New, p.Next, p.Remaining.Names())
		}
		if got != c.want {
			t.Errorf("file %s, members %s: %q, want %q", c.file, c.members, got, c.want)
		}
	}
}

func TestRetainedSettings(t *testing.T) {
	plain := Settings{"listen-peer-urls": "x", "listen-client-urls": "x"}
	own := Settings{"peer-cert-file": "x", "peer-trusted-ca-file": "x"}
	for _, c := range []struct {
		move          Migration
		members, want string
	}{
		{Migration{RemovedSettings: plain, ClosesHTTP: true}, "http:a/a http:", "listen-client-urls listen-peer-urls early"},
		{Migration{RemovedSettings: plain}, "http:a/a down", "listen-client-urls listen-peer-urls early"},
		{Migration{RemovedSettings: plain, IsFirstStart: true}, "http:a/a http:a/a", "listen-client-urls listen-peer-urls early"},
		{Migration{RemovedSettings: plain}, "http:a/a http:a/a", "listen-client-urls"},
		{Migration{RemovedSettings: plain, IsFirstStart: true, ClosesHTTP: true}, "a/a down", ""},
		{Migration{RemovedSettings: own}, "oa/o o/o", "peer-cert-file peer-trusted-ca-file early"},
		{Migration{RemovedSettings: own}, "oa/o oa/a", "peer-trusted-ca-file early"},
		{Migration{RemovedSettings: own}, "oa/a down", "peer-trusted-ca-file early"},
		{Migration{RemovedSettings: Settings{"peer-trusted-ca-file": "x"}, OwnCertificate: true}, "oa/a oa/a", "peer-trusted-ca-file early"},
		{Migration{RemovedSettings: own}, "oa/a a/a", ""},
	} {
		c.move.Secrets = []string{"a"}
		held, why := RetainedSettings(c.move, members(c.members))
		got := slices.Sorted(maps.Keys(held))
		if why != "" {
			got = append(got, "early")
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v with %s: %q, want %s", c.move, c.members, got, c.want)
		}
	}
}
