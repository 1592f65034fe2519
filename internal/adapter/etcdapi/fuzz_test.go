package etcdapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode"

	"github.com/sttts/elastic-etcd/joiner"
)

// hostileURLs are peer and client URLs that no real etcd would advertise.
const hostileURLs = `["http://h:1,evil=http://h:2","http://u:p@h:1","http://[fe80::1%25eth0]:1","http://h:1/\u0000\n","unix://x","HTTPS://H:65535/"," http://h:2380 ",""]`

// FuzzPeerMembers: the list of a peer port is either rejected, or is valid, bounded and
// sorted without duplicate IDs. It survives a round trip. Its addresses are normalized.
func FuzzPeerMembers(f *testing.F) {
	for _, body := range []string{
		`[{"id":9372538179322589801,"peerURLs":["http://127.0.0.1:2380"],"name":"n1","clientURLs":["http://127.0.0.1:2379"]},{"id":2,"isLearner":true,"peerURLs":["http://h:2380"]}]`,
		`[{"id":1},{"id":1}]`, `[{"id":0}]`, `[]`, `null`, `{}`, `[null]`, `[{"id":-1}]`, `[{"id":1e3}]`, `[{"id":18446744073709551615,"Name":"\u001b[2J\ufffe"}]`,
		`[{"id":3,"peerURLs":` + hostileURLs + `,"clientURLs":` + hostileURLs + `}]`,
		manyMembers(maxMembers), manyMembers(maxMembers + 1), strings.Repeat("[", 10000),
	} {
		f.Add("cdf818194e3a8c32", []byte(body))
	}

	f.Add("0", []byte(`[{"id":1}]`))
	f.Add("", []byte(`[{"id":1}]`))
	f.Fuzz(func(t *testing.T, cluster string, body []byte) {
		id, list, err := parsePeerMembers(reply{header: http.Header{clusterHeader: {cluster}}, body: body})
		if !checkList(t, id, list, err) {
			return
		}

		changeMembers(list)
		type member struct {
			ID         uint64 `json:"id"`
			Name       string `json:"name"`
			PeerURLs   []string
			ClientURLs []string
			IsLearner  bool
		}
		printed := []member{}
		for _, m := range list {
			printed = append(printed, member{uint64(m.ID), m.Name, m.PeerURLs, m.ClientURLs, m.Learner})
		}

		again, listAgain, err := parsePeerMembers(reply{header: http.Header{clusterHeader: {id.String()}}, body: printJSON(t, printed)})
		if err != nil || again != id || !reflect.DeepEqual(listAgain, list) {
			t.Errorf("%s: %+v, printed and read again %s: %+v, %v", id, list, again, listAgain, err)
		}
	})
}

// FuzzV2Members does the same for the list of an etcd 2.3.
func FuzzV2Members(f *testing.F) {
	for _, body := range []string{
		`{"members":[{"id":"8211f1d0f64f3269","name":"n1","peerURLs":["http://127.0.0.1:2380"],"clientURLs":["http://127.0.0.1:2379"]},{"id":"2","name":"","peerURLs":["http://h:1"],"clientURLs":[]}]}`,
		`{"members":[{"id":"1"},{"id":"1"}]}`, `{"members":[{"id":"0"}]}`, `{"members":[{"id":1}]}`, `{"members":[{"id":"-1"}]}`, `{"members":[{"id":"fffffffffffffffff"}]}`,
		`{"members":null}`, `{}`, `null`, `[]`, `{"members":[null]}`, `{"members":[{"id":"3","name":"\u0000","peerURLs":` + hostileURLs + `,"clientURLs":` + hostileURLs + `}]}`,
	} {
		f.Add("cdf818194e3a8c32", []byte(body))
	}

	f.Add("x", []byte(`{"members":[{"id":"1"}]}`))
	f.Fuzz(func(t *testing.T, cluster string, body []byte) {
		id, list, err := parseV2Members(reply{header: http.Header{clusterHeader: {cluster}}, body: body})
		if !checkList(t, id, list, err) {
			return
		}

		changeMembers(list)
		type member struct {
			ID                   joiner.ID `json:"id"`
			Name                 string
			PeerURLs, ClientURLs []string
		}
		var printed struct {
			Members []member `json:"members"`
		}
		for i, m := range list {
			list[i].Learner = false // etcd 2 has no learners
			printed.Members = append(printed.Members, member{m.ID, m.Name, m.PeerURLs, m.ClientURLs})
		}

		again, listAgain, err := parseV2Members(reply{header: http.Header{clusterHeader: {id.String()}}, body: printJSON(t, printed)})
		if err != nil || again != id || !reflect.DeepEqual(listAgain, list) {
			t.Errorf("%s: %+v, printed and read again %s: %+v, %v", id, list, again, listAgain, err)
		}
	})
}

// manyMembers returns a list of n members as a peer port sends it.
func manyMembers(n int) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf(`{"id":%d}`, i+1))
	}
	return "[" + strings.Join(list, ",") + "]"
}

// changeMembers modifies every field of the members except the ID, so that the round trip detects a field that the
// parser never reads.
func changeMembers(list []joiner.Member) {
	for i, m := range list {
		list[i].Name, list[i].Learner = m.Name+"x", !m.Learner
		list[i].PeerURLs, list[i].ClientURLs = append([]string{"p"}, m.ClientURLs...), append([]string{"c"}, m.PeerURLs...)
	}
}

// checkList checks a list and its error. It reports whether the list was accepted.
func checkList(t *testing.T, cluster joiner.ID, list []joiner.Member, err error) bool {
	t.Helper()
	if err != nil {
		if len(list) != 0 {
			t.Errorf("refused (%v), but returned %d members", err, len(list))
		}
		return false
	}

	if cluster == 0 || len(list) == 0 || len(list) > maxMembers {
		t.Fatalf("cluster %s of %d members", cluster, len(list))
	}

	last := joiner.ID(0)
	for _, m := range list {
		if m.ID <= last {
			t.Errorf("member %s after %s", m.ID, last)
		}
		last = m.ID
	}

	for _, c := range (answer{list: list}).listedEndpoints() {
		checkEndpoint(t, c)
	}

	return true
}

// checkEndpoint checks that an address is normalized, and is safe to print in a log.
func checkEndpoint(t *testing.T, c endpoint) {
	t.Helper()
	again, err := parseEndpoint(c.port, c.url)
	if err != nil || again != c {
		t.Errorf("endpoint %q, read again %q, %v", c.url, again.url, err)
	}
	if strings.ContainsFunc(c.url, func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }) || strings.Contains(c.url, "@") {
		t.Errorf("endpoint %q", c.url)
	}
	if !strings.HasPrefix(c.url, "http://") && !strings.HasPrefix(c.url, "https://") {
		t.Errorf("endpoint %q", c.url)
	}
}

// FuzzProgress: only a leader's answer is accepted. Its size is bounded, and it
// survives a round trip.
func FuzzProgress(f *testing.F) {
	vars, err := filepath.Glob("testdata/vars-*.json")
	if err != nil || len(vars) == 0 {
		f.Fatalf("%q, %v", vars, err)
	}

	for _, name := range vars {
		body, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}

	for _, body := range []string{
		`{}`, `null`, `{"raft.status":null}`, `{"raft.status":{"id":"0","lead":"0","progress":{"0":{}}}}`, `{"raft.status":{"id":"1","lead":"1","progress":{}}}`,
		`{"raft.status":{"id":"1","lead":"1","term":18446744073709551615,"commit":1,"progress":{"1":{"match":1,"state":"ProgressStateSnapshot"},"01":{"match":2},"2":null}}}`,
		`{"raft.status":{"id":"1","lead":"1","progress":{"x":{}}}}`, `{"raft.status":{"id":"1","lead":"1","term":-1,"progress":{"1":{}}}}`,
	} {
		f.Add([]byte(body))
	}

	f.Fuzz(func(t *testing.T, body []byte) {
		p, err := parseProgress(body)
		if err != nil {
			if !reflect.DeepEqual(p, progress{}) {
				t.Errorf("refused (%v), but returned %+v", err, p)
			}
			return
		}

		if len(p.match) == 0 || len(p.match) != len(p.receiving) || len(p.match) > len(body) {
			t.Fatalf("%d logs, %d of them receive", len(p.match), len(p.receiving))
		}

		for id := range p.match { // modify the values, to detect fields that the parser never reads
			p.match[id], p.receiving[id] = p.match[id]+1, !p.receiving[id]
		}

		p.commit, p.term = p.commit+1, p.term+1
		if again, err := parseProgress(printProgress(t, p)); err != nil || !reflect.DeepEqual(again, p) {
			t.Errorf("%+v, printed and read again %+v, %v", p, again, err)
		}
	})
}

func printProgress(t *testing.T, p progress) []byte {
	t.Helper()
	type log struct {
		Match uint64 `json:"match"`
		State string `json:"state,omitempty"`
	}
	logs := map[joiner.ID]log{}
	for id, match := range p.match {
		logs[id] = log{Match: match}
		if p.receiving[id] {
			logs[id] = log{match, "StateSnapshot"}
		}
	}

	return printJSON(t, map[string]any{"raft.status": map[string]any{"id": p.leader, "lead": p.leader, "term": p.term, "commit": p.commit, "progress": logs}})
}

// FuzzVersions: a version is either rejected or valid. Its text is short and printable,
// and parses to the same version.
func FuzzVersions(f *testing.F) {
	for _, body := range []string{
		`{"etcdserver":"3.5.16","etcdcluster":"3.5.0"}`, `{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}`, `{"etcdserver":"3.7.0-rc.1","etcdcluster":"not_decided"}`,
		`{"etcdserver":"v3.6.11"}`, `{"etcdserver":" 3.6.11\n"}`, `{"etcdserver":"3.6"}`, `{"etcdserver":"-1.0.0"}`, `{"etcdserver":"9223372036854775807.0.0"}`, `{"etcdserver":"9223372036854775808.0.0"}`,
		`{"etcdserver":"3.5.1+\u001b[2J"}`, `{"etcdserver":"3.5.1-` + strings.Repeat("a.", 100) + `a"}`, `{"etcdserver":null}`, `null`, `[]`, `"3.5.0"`,
	} {
		f.Add([]byte(body))
	}

	f.Fuzz(func(t *testing.T, body []byte) {
		v, err := parseVersions(body)
		if err != nil {
			if v != (versions{}) {
				t.Errorf("refused (%v), but returned %+v", err, v)
			}
			return
		}

		if len(v.serverText) > maxVersion || strings.ContainsFunc(v.serverText, func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' }) {
			t.Errorf("in full %q", v.serverText)
		}

		if v.serverText == "" {
			return // too long
		}

		again, err := parseVersions(printJSON(t, map[string]string{"etcdserver": v.serverText, "etcdcluster": v.clusterVersion.String() + ".0"}))
		if v.clusterVersion == (joiner.Version{}) {
			again.clusterVersion = v.clusterVersion // may belong to no cluster
		}

		if err != nil || again != v {
			t.Errorf("%+v, printed and read again %+v, %v", v, again, err)
		}
	})
}

// FuzzLock: any value of the key is treated as a membership lock. The value cannot set its own TTL or
// revision. It survives a round trip.
func FuzzLock(f *testing.F) {
	for _, value := range []string{
		`{"name":"n4","peer_urls":["http://10.0.0.4:2380"],"purpose":"join","replaces":"61601f802792bdca","size":3,"of":["1","2"]}`,
		`{"name":"n4","lease":7,"revision":9,"left":"1000000h","unclear":"x"}`, `{"name":"\u001b[2J\u0000\u2028","purpose":"\nreason=x","peer_urls":` + hostileURLs + `}`,
		`{"of":[]}`, `{"of":null}`, `{"size":-1}`, `{"left":"x"}`, `{"replaces":"-1"}`, `null`, `[]`, ``, `{`, `{"name":"` + strings.Repeat("<", 2000) + `"}`, `{"name":"` + strings.Repeat("x", maxLockSize) + `"}`,
	} {
		f.Add([]byte(value))
	}

	f.Fuzz(func(t *testing.T, value []byte) {
		i := parseLock(value)
		if i == nil {
			t.Fatal("not parsed as a membership lock")
		}

		if i.Lease != 0 || i.Revision != 0 || i.Left != 0 || i.Unclear != "" {
			t.Errorf("the value sets %+v", i)
		}

		if len(i.Name)+len(i.Purpose)+len(i.PeerURLs)+len(i.Of) > 3*maxLockSize { // an invalid UTF-8 byte becomes three bytes
			t.Errorf("%d bytes are parsed as a lock with fields of length %d, %d, %d and %d", len(value), len(i.Name), len(i.Purpose), len(i.PeerURLs), len(i.Of))
		}

		if len(i.Of) == 0 {
			i.Of = nil // an empty list is never written
		}

		written := lockValue(*i)
		if len(written) > maxLockSize {
			return // in JSON, a character may take six bytes
		}

		if again := parseLock([]byte(written)); !reflect.DeepEqual(again, i) {
			t.Errorf("%+v, written and read again %+v", i, again)
		}
	})
}

func printJSON(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
