package restorekeys

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// keysOf parses words of the form KEY=VALUE. The value "leased" has a lease.
func keysOf(text string) keys {
	all := keys{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		all[key] = &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: 2}
		if value == "leased" {
			all[key].Lease = 1
		}
	}
	return all
}

func TestPlan(t *testing.T) {
	const pg = "/pg/initialize=7000000000000000001 /pg/config="
	const paused = `/pg/members/a={"conn_url":"postgres://db","role":"replica","state":"running","api_url":"u","version":"4.0.7","pause":true} `
	for _, c := range []struct{ name, past, now, want string }{
		{"each action", "a=1 b=1 c=1", "b=2 c=1 d=2", "create a=1, update b=1, delete d="},
		{"empty values", "a=", "b=", "create a=, delete b="},
		{"leases", "a=leased b=1", "a=2 b=leased c=leased", "lease a, lease b, lease c"},
		{"written since", "touched=1", "touched=2", "changed touched"},
		{"own keys", "_elastic-etcd/size=3 /elastic-etcd/discovery-v1/t=1", "_elastic-etcd/undo/1/a=1",
			"reserved /elastic-etcd/discovery-v1/t, reserved _elastic-etcd/size"},
		{"Kubernetes", "compact_rev_key=1 /registry/leases/a=k8s /registry/pods/leases/a=k8s /dhcp/leases/a=1", "",
			"create /dhcp/leases/a=1, kubernetes /registry/leases/a, create /registry/pods/leases/a=k8s, kubernetes compact_rev_key"},
		{"named like Patroni's", `/a/leader=1 /a/config={"pause":true}`, "", `create /a/config={"pause":true}, create /a/leader=1`},
		{"Patroni is gone", pg + `{"ttl":1} /pg/sync=a`, "", `create /pg/config={"ttl":1}, patroni /pg/initialize, patroni /pg/sync`},
		{"Patroni is new", "", pg + "{}", "patroni /pg/config, patroni /pg/initialize"},
		{"paused then", pg + `{"ttl":1,"pause":true}`, pg + `{"ttl":2}`, `update /pg/config={"ttl":1}`},
		{"paused now", pg + `{"ttl":1}`, pg + `{"ttl":2,"pause":true}`, `update /pg/config={"pause":true,"ttl":1}`},
		{"only the pause differs", pg + `{"ttl":1}`, pg + `{"ttl":1,"pause":true}`, ""},
		{"paused without a configuration", paused + `/pg/config={"ttl":1}`, paused, `create /pg/config={"pause":true,"ttl":1}`},
		{"promoted since", pg + `{"ttl":1,"standby_cluster":{"host":"a"}}`, pg + `{"ttl":2}`, `update /pg/config={"ttl":1}`},
	} {
		changes := comparison{past: keysOf(c.past), now: keysOf(c.now), deletes: true,
			isSelected: func(string) bool { return true }, isTouched: func(key string) bool { return key == "touched" }}.plan()
		got := format.Join(changes, ", ", func(c *Change) string {
			if c.Action == skip {
				return c.Reason + " " + c.Text
			}
			return c.Action + " " + c.Text + "=" + string(c.value)
		})
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestStoredJournal(t *testing.T) {
	sample, err := os.ReadFile("testdata/undo-1.json")
	if err != nil {
		t.Fatal(err)
	}
	later := recordOf([]*Change{{key: []byte("/a"), Action: create}})
	got, err := parseJournal(keys{"1": {Value: sample, ModRevision: 10}, "2": {Value: later, ModRevision: 12}}, func(string) bool { return true })
	want := map[string]entry{"/a": {[]byte("/a"), 0, false, 12}, "/b": {[]byte("/b"), 7, false, 10}, "/\xff": {[]byte("/\xff"), 8, true, 10}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestOriginWarning(t *testing.T) {
	cluster := joiner.Cluster{ID: 2, Members: []joiner.Member{{ID: 20}}}
	parent := snapcatalog.Timeline{ID: "a", Cluster: 1}
	own := parent.Child("b", 2, "")
	for _, c := range []struct {
		snapshot snapcatalog.Timeline
		member   joiner.ID
		warns    bool
	}{
		{own, 9, false}, {parent, 9, false}, {snapcatalog.Timeline{Cluster: 2}, 9, false}, {snapcatalog.Timeline{}, 20, false},
		{snapcatalog.Timeline{}, 9, true}, {snapcatalog.Timeline{Cluster: 3}, 20, true}, {snapcatalog.Timeline{ID: "c", Cluster: 2}, 20, true},
	} {
		if got := originWarning(cluster, own, c.snapshot, []joiner.ID{c.member}); (got != "") != c.warns {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
