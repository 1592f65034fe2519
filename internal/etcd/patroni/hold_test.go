package patroni

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// values are the keys of /service/pg. An empty value stands for a key that has expired.
type values map[string]string

func dataOf(revision int64, layers ...values) *Data {
	all, d := values{}, &Data{Revision: revision}
	for _, layer := range layers {
		maps.Copy(all, layer)
	}
	for name, value := range all {
		d.Observe([]byte("/service/pg/"+name), []byte(value), value == "")
	}
	return d
}

func reporting(timeline, position int, tags string) string {
	return fmt.Sprintf(`{"conn_url":"postgres://db","role":"replica","api_url":"http://db","version":"4.0.7","state":"running","timeline":%d,"xlog_location":%d,"tags":{%s}}`, timeline, position, tags)
}

var initialized = values{"initialize": "7454218763412345678", "config": `{"ttl":30}`}

func TestHoldWrites(t *testing.T) {
	got := Holds(dataOf(1, initialized, values{
		"leader": "a", "members/a": reporting(1, 5, ""), "sync": "{}", "failsafe": "{}", "failover": "{}", "history": "[]", "notes": "x",
		"status": `{"optime":5,"slots":{"s":9007199254740993}}`, "optime/leader": "5",
	}))
	want := `[delete failover; delete failsafe; delete leader; delete members/a; delete sync; put status {"elastic_etcd":` +
		`{"nodes":["a"],"listed":true,"max_lag":1048576},"optime":4611686018427387904,"slots":{"s":9007199254740993}}; put optime/leader 4611686018427387904]`
	if text := strings.ReplaceAll(fmt.Sprint(got), "/service/pg/", ""); text != want {
		t.Errorf("got %s", text)
	}
}

func TestHoldLeavesOthersAlone(t *testing.T) {
	for name, keys := range map[string]values{
		"another application":    {"leader": "a", "members/a": `{"version":"1.2.3"}`, "config": "{}", "initialize": "1", "status": "ok"},
		"servers with an API":    {"leader": "a", "members/a": `{"version":"2.14.0","api_url":"https://a"}`},
		"another database":       {"members/a": `{"version":"2.14.0","api_url":"https://a","conn_url":"redis://a","state":"running","role":"primary"}`},
		"a client of PostgreSQL": {"members/a": `{"version":"2.14.0","api_url":"https://a","conn_url":"postgres://a"}`},
		"a time in nanoseconds":  {"leader": "a", "config": "{}", "initialize": "1798655723000000000"},
		"a removed cluster":      {"leader": "", "members/a": "", "config": "", "initialize": ""},
	} {
		if got := Holds(dataOf(1, keys)); got != nil {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestHoldKnowsNodes(t *testing.T) {
	node := reporting(1, 5, "")
	for name, c := range map[string]struct {
		restored, replaced *Data
		want               string
	}{
		"expired":         {dataOf(1, initialized, values{"members/a": node, "members/b": ""}), &Data{}, "[a b] true"},
		"joined later":    {dataOf(1, values{"members/a": node}), dataOf(2, values{"members/b": node}), "[a b] true"},
		"set up later":    {&Data{}, dataOf(2, values{"members/b": node}), "[b] true"},
		"all down":        {dataOf(1, initialized, values{"history": `[[1,5,"","2026-01-01T00:00:00Z","b"]]`}), &Data{}, "[b] false"},
		"during a hold":   {dataOf(1, values{"members/a": node, "status": `{"elastic_etcd":{"nodes":["b"],"listed":true}}`}), &Data{}, "[a b] true"},
		"still unlisted":  {dataOf(1, values{"members/a": node, "status": `{"elastic_etcd":{}}`}), &Data{}, "[a] false"},
		"failsafe is off": {dataOf(1, initialized, values{"members/a": node, "failsafe": `{"b":""}`}), &Data{}, "[a] true"},
		"failsafe is on":  {dataOf(1, values{"config": `{"failsafe_mode":"on"}`, "members/a": node, "failsafe": `{"b":""}`}), &Data{}, "[a b] true"},
		"mentioned": {dataOf(1, values{"members/DB-1": node, "failsafe": `{"b":""}`, "sync": `{"leader":"c","sync_standby":"db-1,d"}`,
			"status": `{"retain_slots":["db_1","e"]}`}), &Data{}, "[DB-1 b c d e] true"},
	} {
		edits := Holds(c.restored, c.replaced)[0].Edits
		if m, _ := markerIn([]byte(edits[len(edits)-1].Value)); fmt.Sprint(m.Nodes, m.Listed) != c.want {
			t.Errorf("%s: got %+v", name, m)
		}
	}
}

func TestHoldComparesConfigs(t *testing.T) {
	standby := values{"config": `{"standby_cluster":{"host":"source"}}`}
	for name, c := range map[string]struct {
		restored, replaced *Data
		warns              string
		keepsNewer         bool
	}{
		"changed":          {dataOf(1, initialized), dataOf(2, initialized, values{"config": `{"ttl":30,"pause":true}`}), "newer values: pause", false},
		"promoted":         {dataOf(1, initialized, standby), dataOf(2, initialized), "it keeps", true},
		"demoted":          {dataOf(1, initialized), dataOf(2, initialized, standby), "it keeps", true},
		"host is behind":   {dataOf(2, initialized, standby), dataOf(1, initialized), "If you have promoted", false},
		"another database": {dataOf(1, initialized, standby), dataOf(2, initialized, values{"initialize": "7000000000000000000"}), "If you have promoted", false},
	} {
		h := Holds(c.restored, c.replaced)[0]
		if !strings.Contains(h.Warning, c.warns) || strings.HasSuffix(h.String(), "put /service/pg/config") != c.keepsNewer {
			t.Errorf("%s: %s\n%s", name, h.Warning, h)
		}
	}
}

func TestHoldComparesSystemIDs(t *testing.T) {
	upgraded := values{"initialize": "7500000000000000000"}
	if got := Holds(dataOf(1, initialized), dataOf(2, initialized, upgraded))[0].Mismatch.Hint; !strings.HasSuffix(got.String(), "etcdctl put /service/pg/initialize 7500000000000000000") {
		t.Errorf("got %q", got)
	}
	for name, replaced := range map[string]*Data{"the same": dataOf(3, initialized), "host is behind": dataOf(1, initialized, upgraded), "no data": {}} {
		if got := Holds(dataOf(2, initialized), replaced)[0].Mismatch.Text; got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestHasOneNode(t *testing.T) {
	single := values{"members/DB-1": reporting(1, 5, ""), "leader": "DB-1", "status": `{"retain_slots":["db_1"]}`}
	usual := dataOf(1, initialized, single)
	if !Holds(usual, dataOf(2, initialized, values{"members/DB-1": ""}))[0].HasOneNode {
		t.Error("a node that has stopped since the snapshot is not the only one")
	}

	others := map[string]*Data{"no scope": {}, "no node": dataOf(2, initialized), "renamed": dataOf(2, initialized, values{"members/b": ""})}
	for name, value := range (values{
		"members/b":  "",
		"leader":     "b",
		"sync":       `{"sync_standby":"b"}`,
		"failsafe":   `{"b":""}`,
		"failover":   `{"member":"b"}`,
		"history":    `[[1,5,"","2026-01-01T00:00:00Z","b"],[2,6,"","2026-01-02T00:00:00Z","DB-1"]]`,
		"status":     heldStatus(heldOptime, true, "DB-1"),
		"initialize": "7500000000000000000",
		"config":     `{"standby_cluster":{"host":"source"}}`,
	}) {
		others[name] = dataOf(2, initialized, single, values{name: value})
	}

	for name, other := range others {
		if Holds(usual, other)[0].HasOneNode || Holds(other, usual)[0].HasOneNode {
			t.Errorf("%s: the data is taken to agree on one node", name)
		}
	}
}
