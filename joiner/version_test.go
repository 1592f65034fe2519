package joiner

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestReleaseText(t *testing.T) {
	for text, want := range map[string]string{"3.5.16": "3.5.16", "v3.5.0": "3.5.0", "3.7.0-rc.1": "3.7.0", "3.6.1+git": "3.6.1", "": "unknown"} {
		var r Release
		if err := r.UnmarshalText([]byte(text)); err != nil || r.String() != want {
			t.Errorf("%q: %s, %v", text, r, err)
		}
		b, err := r.MarshalText()
		var back Release
		if err != nil || back.UnmarshalText(b) != nil || back != r {
			t.Errorf("%q: %q, %v: %s", text, b, err, back)
		}
	}

	for _, text := range []string{"3.5", "3.5.x", "3.5.16.1", "-3.5.1", "3..1", "99999999999.1.1"} {
		if r, err := ParseRelease(text); err == nil || r.Known() {
			t.Errorf("%q: %s", text, r)
		}
	}
}

// An observation without patch levels remains readable.
func TestOldObservation(t *testing.T) {
	var o Observation
	if err := json.Unmarshal([]byte(`{"etcd_version":{"major":3,"minor":5}}`), &o); err != nil || o.EtcdVersion != (Version{3, 5}) || o.EtcdRelease.Known() {
		t.Errorf("%+v, %v", o, err)
	}
	if b, err := json.Marshal(o); err != nil || strings.Contains(string(b), "etcd_release") {
		t.Errorf("%s, %v", b, err)
	}
}

func TestVersions(t *testing.T) {
	v5, v6 := Version{3, 5}, Version{3, 6}
	p := Policy{PeerURLs: []string{"http://own:2380"}}
	own, other := Member{ID: 1, PeerURLs: p.PeerURLs}, Member{ID: 2, PeerURLs: []string{"http://other:2380"}, Version: v5}
	data := Disk{State: DiskData, ClusterID: 9, MemberID: 1, ClusterVersion: v5, Members: []Member{own, other}}
	cluster := func(verified bool, members ...Member) []Cluster {
		return []Cluster{{ID: 9, Named: true, Version: v6, Members: members, Witnesses: Witnesses{{Member: 7, Verified: verified}}}}
	}

	fresh, unformed := Disk{State: DiskFresh}, data
	unformed.ClusterVersion = undecidedVersion
	reached := func(url string) Member {
		m := other
		m.Health.Reached = url
		return m
	}

	for name, c := range map[string]struct {
		o    Observation
		want Versions
	}{
		"a member":            {Observation{Disk: data, Clusters: cluster(true, own, other)}, Versions{HasData: true, Data: v5, Cluster: v6}},
		"a stranger's answer": {Observation{Disk: data, Clusters: cluster(false, own, other)}, Versions{HasData: true, Data: v5}},
		"a removed member":    {Observation{Disk: data, Clusters: cluster(true, other)}, Versions{HasData: true, Data: v5}},
		"an unformed founder": {Observation{Disk: unformed, Views: []View{{Members: []Member{own, reached("http://other:2380")}}}}, Versions{HasData: true, Servers: []Version{v5}}},
		"and a stranger":      {Observation{Disk: unformed, Views: []View{{Members: []Member{own, reached("http://stranger:2380")}}}}, Versions{HasData: true}},
		"a joiner":            {Observation{Disk: fresh, Clusters: cluster(true, other)}, Versions{Cluster: v6}},
		"a founder":           {Observation{Disk: fresh, Views: []View{{Members: []Member{own, other}}}}, Versions{Servers: []Version{v5}}},
		"other founders":      {Observation{Disk: fresh, Views: []View{{Members: []Member{other}}}}, Versions{}},
	} {
		if got := c.o.Versions(p); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
