package admin

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
)

func TestAuthWarnings(t *testing.T) {
	on := func(revision uint64, users map[string]datadir.User) *datadir.Auth {
		users["root"] = datadir.User{}
		return &datadir.Auth{On: true, Revision: revision, Users: users}
	}

	type users = map[string]datadir.User
	off, other := &datadir.Auth{}, [32]byte{1}
	own := Advice{source: "the snapshot", hasSecret: true}
	declined := Advice{source: "the snapshot", hasSecret: true, declinesAuth: true}
	enabledLater := declined
	enabledLater.BackupHasAuth = true
	plain := Advice{source: "the snapshot", etcdctl: etcdctl.Access{Endpoint: "http://a:2379"}}
	for _, c := range []struct {
		name          string
		advice        Advice
		older, newest *datadir.Auth
		want          []string // the end of each line
	}{
		{"never auth", plain, off, nil, nil},
		{"declined", declined, off, off, nil},
		{"declined, no data", declined, off, nil, nil},
		{"declined, on in the latest backup", enabledLater, off, nil, []string{"run: elastic-etcd auth enable"}},
		{"turned off after the latest backup", enabledLater, off, off, nil},
		{"the same", own, on(5, users{"a": {}}), on(5, users{"a": {}}), nil},
		{"off, with a secret", own, off, nil, []string{"run: elastic-etcd auth enable"}},
		{"goes off", plain, off, on(5, users{}), []string{"user add root && etcdctl --endpoints=http://a:2379 auth enable"}},
		{"comes on", own, on(5, users{}), &datadir.Auth{Revision: 6}, []string{"do not log in"}},
		{"removed", own, on(5, users{"a": {}, "-b;": {}}), on(6, users{}), []string{"elastic-etcd client remove -- '-b;' && elastic-etcd client remove a"}},
		{"removed, no secret", plain, on(5, users{"a": {}}), on(6, users{}), []string{"etcdctl --endpoints=http://a:2379 user delete a"}},
		{"changed", plain, on(5, users{"p": {}, "r": {}}), on(9, users{"new": {}, "p": {Password: other}, "r": {Rights: other}}), []string{
			`later: "new"; once etcd runs, add them again`, `passwords of users: "p"; once etcd runs, set them again`, `rights of users: "r"; once etcd runs, set them again`}},
		{"no data", own, on(5, users{"a": {}}), nil, []string{`root: "a"), so any later removal or change is undone; once etcd runs, check them: elastic-etcd client list`}},
	} {
		got := c.advice.Warnings(*c.older, c.newest)
		right := len(got) == len(c.want)
		for i := 0; right && i < len(got); i++ {
			right = strings.HasSuffix(got[i].String(), c.want[i])
		}
		if !right {
			t.Errorf("%s: %q, want lines that end in %q", c.name, got, c.want)
		}
	}
}
