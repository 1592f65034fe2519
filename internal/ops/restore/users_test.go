package restore

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// logins returns data of a timeline. Each user's password has a hash that depends only on its name.
func logins(timeline snapcatalog.TimelineID, revision uint64, isOn bool, users ...string) Logins {
	l := Logins{Auth: revbump.Auth{On: isOn, Revision: revision, Users: map[string][]byte{}}, Members: []string{"1"}}
	l.Timeline.ID = timeline
	for _, name := range users {
		l.Auth.Users[name], _ = proto.Marshal(&authpb.User{Name: []byte(name), Password: []byte("hash of " + name)})
	}
	return l
}

func TestChooseUsers(t *testing.T) {
	with := func(l Logins, change func(*Logins)) Logins { change(&l); return l }
	isChild := func(l *Logins) { l.Timeline.Parent = "a" }
	isRecovered := func(l *Logins) { l.Timeline.Parent, l.Timeline.Recovery = "a", "1234abcd" }
	knowsIt := func(l *Logins) { l.Timeline.Parent, l.Timeline.Earlier = "b", []snapcatalog.Position{{Timeline: "a"}} }
	hasOtherMembers := func(l *Logins) { l.Members = []string{"2"} }
	old, plain := logins("a", 5, true, "root", "gone"), logins("a", 1, false)
	for name, c := range map[string]struct {
		facts usersFacts
		want  string
	}{
		"no later data":          {usersFacts{snapshot: old}, "true [gone root]"},
		"a client was removed":   {usersFacts{snapshot: old, later: []Logins{logins("a", 6, true, "root")}}, "true [root]"},
		"this host was behind":   {usersFacts{snapshot: old, later: []Logins{logins("a", 7, true, "root"), logins("a", 6, true, "root", "x")}}, "true [root]"},
		"auth was enabled":       {usersFacts{snapshot: plain, later: []Logins{logins("a", 3, true, "root")}}, "true [root]"},
		"auth was disabled":      {usersFacts{snapshot: old, later: []Logins{logins("a", 6, false, "root")}}, "true [root]"},
		"and root was deleted":   {usersFacts{snapshot: old, later: []Logins{logins("a", 8, false)}}, "true [gone root]"},
		"a package's cluster":    {usersFacts{snapshot: old, later: []Logins{logins("", 1, false)}}, "true [gone root]"},
		"another cluster":        {usersFacts{snapshot: plain, later: []Logins{logins("z", 9, true, "root")}}, "false []"},
		"an earlier restore":     {usersFacts{snapshot: old, later: []Logins{with(logins("b", 2, true, "root"), isChild)}}, "true [root]"},
		"a stale survivor":       {usersFacts{snapshot: logins("a", 6, true, "root"), later: []Logins{with(logins("b", 5, true, "root", "gone"), isRecovered)}}, "true [root]"},
		"two earlier restores":   {usersFacts{snapshot: old, later: []Logins{with(logins("c", 9, true, "root"), knowsIt)}}, "true [root]"},
		"another has taken over": {usersFacts{snapshot: old, later: []Logins{with(logins("c", 9, true, "other"), knowsIt)}}, "true [gone root]"},
		"no timeline yet":        {usersFacts{snapshot: logins("", 1, false), later: []Logins{logins("a", 3, true, "root")}}, "true [root]"},
		"nor a common member": {
			usersFacts{snapshot: logins("", 1, false), later: []Logins{with(logins("", 3, true, "root"), hasOtherMembers)}}, "false []"},
		"only a manifest":        {usersFacts{snapshot: plain, hadAuth: true, adminHasCertificate: true}, "true [root]"},
		"and there is no secret": {usersFacts{snapshot: plain, hadAuth: true}, "refused"},
	} {
		chosen, err := chooseUsers(c.facts)
		got := fmt.Sprint(chosen.Auth.On, slices.Sorted(maps.Keys(chosen.Auth.Users)))
		if err != nil {
			got = "refused"
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAnotherMembersHashIsNoNewPassword(t *testing.T) {
	own := logins("a", 5, true, "root")
	own.Auth.Users["root"], _ = proto.Marshal(&authpb.User{Name: []byte("root"), Password: []byte("another salt")})
	snapshot := logins("a", 5, true, "root")
	chosen, err := chooseUsers(usersFacts{snapshot: snapshot, later: []Logins{own}})
	if err != nil || !slices.Equal(chosen.Auth.Users["root"], snapshot.Auth.Users["root"]) {
		t.Errorf("root has become %q: %v", chosen.Auth.Users["root"], err)
	}
}

func TestUsersSurviveSeveralRestores(t *testing.T) {
	restored := func(id snapcatalog.TimelineID, snapshot, oldData Logins, users ...string) Logins {
		l := logins(id, oldData.Auth.Revision+1, true, users...)
		l.Timeline = snapcatalog.Restore{ID: id, Cluster: oldData.Timeline.Cluster + 1,
			Snapshot: snapcatalog.Data{Timeline: snapshot.Timeline}, OldData: snapcatalog.Data{Timeline: oldData.Timeline}}.Timeline()
		return l
	}

	first, foreign := logins("a", 5, true, "root", "gone"), logins("z", 5, true, "stranger")
	first.Timeline.Cluster, foreign.Timeline.Cluster = 1, 100
	second := restored("b", first, first, "root", "gone")
	third := restored("c", second, second, "new")
	for name, c := range map[string]struct {
		later []Logins
		want  string
	}{
		"the same snapshot twice":    {[]Logins{second, restored("c", first, second, "new")}, "c"},
		"a grandchild":               {[]Logins{third}, "c"},
		"a great-grandchild":         {[]Logins{restored("d", third, third, "new")}, "d"},
		"another cluster's snapshot": {[]Logins{restored("c", foreign, first, "stranger")}, "a"},
	} {
		for _, l := range c.later {
			l.Auth.Users["root"] = []byte{} // without a password
		}
		if chosen, err := chooseUsers(usersFacts{snapshot: first, later: c.later}); err != nil || string(chosen.Timeline.ID) != c.want {
			t.Errorf("%s: the users are those of the timeline %s, want %s: %v", name, chosen.Timeline.ID, c.want, err)
		}
	}
}

func TestLaterUsersNeedTheirKey(t *testing.T) {
	log, _ := test.NewNullLogger()
	n := Newer{lacksKey: snapfile.ErrNoIdentity, unreadAuthRevision: 7}
	for name, c := range map[string]struct {
		later         []Logins
		snapshotUsers bool
		code          int
	}{
		"a new host":             {code: 78},
		"this host has them too": {later: []Logins{logins("a", 7, true, "root")}},
		"they are not wanted":    {snapshotUsers: true},
	} {
		n.SnapshotUsers = c.snapshotUsers
		_, err := n.announceUsers(usersFacts{snapshot: logins("a", 5, true, "root", "gone"), later: c.later}, settings.Settings{}, log)
		if exit.Code(err) != c.code {
			t.Errorf("%s: got %v, want the status %d", name, err, c.code)
		}
	}
}

func TestStoredLoginsOpen(t *testing.T) {
	var n Newer
	stored, err := os.ReadFile("testdata/newer-logins-1.json")
	if err == nil {
		err = json.Unmarshal(stored, &n)
	}
	if err != nil || !n.HadAuth || !n.SnapshotUsers || !n.Logins.follows(logins("1e025a4825b4653f", 7, true)) || n.Logins.Auth.Users["root"] == nil {
		t.Errorf("got %+v, %v", n, err)
	}
}
