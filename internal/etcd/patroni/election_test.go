package patroni

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
)

func heldStatus(optime int64, listed bool, nodes ...string) string {
	return string(statusWith(nil, optime, &marker{Nodes: nodes, Listed: listed, MaxLag: 100}))
}

func optimes(writes []revbump.Edit) (all []string) {
	for _, w := range writes {
		all = append(all, cmp.Or(string(object([]byte(w.Value))["optime"]), w.Value))
	}
	return all
}

func TestElection(t *testing.T) {
	usual := values{"status": heldStatus(heldOptime, true, "a", "b"), "members/a": reporting(1, 10, ""), "members/b": reporting(2, 20, "")}
	const empty = `{"state":"stopped","role":"uninitialized"}`
	held := fmt.Sprint(int64(heldOptime))
	for name, c := range map[string]struct {
		keys          values
		want, command string // want is the state, and optime in Writes and in Release
	}{
		"all have reported":        {nil, "settling [] [120]", "maintain"},
		"another lag":              {values{"config": `{"maximum_lag_on_failover":"7"}`}, "settling [" + held + "] [27]", ""},
		"the older key":            {values{"optime/leader": held}, "settling [] [120 120]", ""},
		"missing":                  {values{"status": heldStatus(heldOptime, true, "a", "b", "c")}, "nodes-missing [] []", "--candidate b pg"},
		"starting":                 {values{"members/b": `{"state":"starting","xlog_location":1,"timeline":1}`}, "nodes-missing [] []", "--candidate a pg"},
		"a new node":               {values{"members/c": `{"state":"stopped"}`}, "nodes-missing [" + held + "] []", ""},
		"one has no data":          {values{"members/a": empty}, "settling [] [120]", ""},
		"none has data":            {values{"members/a": empty, "members/b": empty}, "nodes-missing [] []", ""},
		"restores a backup":        {values{"members/a": `{"state":"creating replica","role":"uninitialized"}`}, "nodes-missing [] []", ""},
		"no timeline":              {values{"members/a": reporting(0, 10, "")}, "nodes-missing [] []", ""},
		"the best has no timeline": {values{"members/b": reporting(0, 20, "")}, "nodes-missing [] []", "--candidate b pg"},
		"none has a timeline":      {values{"members/a": reporting(0, 10, ""), "members/b": reporting(0, 20, "")}, "nodes-missing [] []", "--candidate b pg"},
		"known by its slot":        {values{"status": heldStatus(heldOptime, true, "a", "b", "c_1", "C-1"), "members/C-1": reporting(1, 1, "")}, "settling [] [120]", ""},
		"unlisted":                 {values{"status": heldStatus(heldOptime, false, "a", "b")}, "nodes-unknown [] []", "--candidate b pg"},
		"paused":                   {values{"config": `{"pause":true,"maximum_lag_on_failover":100}`}, "paused [] []", "resume pg"},
		"diverged":                 {values{"members/a": reporting(1, 20, "")}, "diverged [] []", "--candidate b pg"},
		"nofailover":               {values{"members/b": reporting(2, 20, `"nofailover":true`)}, "nofailover [] []", "--candidate a pg"},
		"priority 0":               {values{"members/b": reporting(2, 20, `"failover_priority":0`)}, "nofailover [] []", ""},
		"nofailover, a tie":        {values{"members/a": reporting(2, 20, `"nofailover":true`)}, "settling [] [120]", ""},
		"released":                 {values{"status": heldStatus(120, true, "a", "b")}, "released [] []", "--candidate b pg"},
		"moved on":                 {values{"status": heldStatus(115, true, "a", "b")}, "settling [" + held + "] [120]", ""},
		"standby cluster":          {values{"config": `{"standby_cluster":{"port":1},"maximum_lag_on_failover":100}`}, "settling [120] []", ""},
		"elected":                  {values{"leader": "b"}, "elected [] []", ""},
		"elected before 2.1":       {values{"leader": "b", "optime/leader": "20"}, "elected [20] []", ""},
	} {
		e, _ := ElectionIn(dataOf(0, usual, c.keys), "/service/pg", nil)
		_, command := e.Advice()
		if got := fmt.Sprintf("%s %v %v", e.State, optimes(e.Writes), optimes(e.Release)); got != c.want || !strings.HasSuffix(command, c.command) {
			t.Errorf("%s: got %s, and the command %q", name, got, command)
		}
	}

	if _, isHeld := ElectionIn(dataOf(0, usual, values{"status": `{"optime":20}`}), "/service/pg", nil); isHeld {
		t.Error("it is held although a leader has written its position")
	}
}

func TestAdviceNamesTheObstacle(t *testing.T) {
	const failed = `{"state":"start failed"}`
	for name, c := range map[string]struct {
		keys             values
		want, misleading string
	}{
		"Patroni is down":         {values{"members/a": reporting(1, 10, "")}, "start Patroni", "not ready"},
		"no timeline":             {values{"members/a": reporting(1, 10, ""), "members/b": reporting(0, 20, "")}, "log in locally on b:", "start Patroni"},
		"one PostgreSQL is down":  {values{"members/a": reporting(1, 10, ""), "members/b": failed}, "not ready on b.", "start Patroni"},
		"each PostgreSQL is down": {values{"members/a": failed, "members/b": failed}, "not ready on a, b.", "no longer exists"},
	} {
		t.Run(name, func(t *testing.T) {
			e, _ := ElectionIn(dataOf(0, values{"status": heldStatus(heldOptime, true, "a", "b")}, c.keys), "/service/pg", nil)

			sentences, _ := e.Advice()

			advice := strings.Join(sentences, " ")
			if !strings.Contains(advice, c.want) {
				t.Errorf("the advice lacks %q: %s", c.want, advice)
			}
			if strings.Contains(advice, c.misleading) {
				t.Errorf("the advice has %q: %s", c.misleading, advice)
			}
		})
	}
}

func TestElectionOfCitusGroup(t *testing.T) {
	d := dataOf(0, values{"1/status": heldStatus(heldOptime, true, "b"), "1/members/a;x": reporting(1, 10, "")})
	e, _ := ElectionIn(d, "/service/pg/1", []string{"/service/pg/0", "/service/pg/1"})
	if _, got := e.Advice(); got != "patronictl -c FILE failover --force --candidate 'a;x' --group 1 pg" {
		t.Error(got)
	}
}
