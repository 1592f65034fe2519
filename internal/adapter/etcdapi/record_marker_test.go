package etcdapi

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// serveMarker serves the recovery marker. It accepts a write only if the request's condition matches the
// stored marker.
func (f *fake) serveMarker(w http.ResponseWriter, r *http.Request) {
	q, code := r.URL.Query(), http.StatusOK
	switch {
	case r.Method == http.MethodPut && (q.Get("prevIndex") == "5") != (f.marker != ""):
		w.WriteHeader(http.StatusPreconditionFailed)
		fmt.Fprint(w, `{"errorCode":101,"message":"Compare failed"}`)
		return
	case r.Method == http.MethodPut:
		f.marker, code = r.FormValue("value"), http.StatusCreated
	case f.marker == "":
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"errorCode":100,"message":"Key not found"}`)
		return
	}

	w.WriteHeader(code)
	value, _ := json.Marshal(f.marker)
	fmt.Fprintf(w, `{"action":"x","node":{"key":"/x","value":%s,"modifiedIndex":5}}`, value)
}

// TestMarkerSaysWhetherQuorumConfirms: a list without a quorum may be outdated, so it must not prevent a
// member that joined later from starting.
func TestMarkerSaysWhetherQuorumConfirms(t *testing.T) {
	for leader, want := range map[joiner.ID]bool{1: true, 0: false} {
		f := newFake(t, 1)
		one := joiner.Member{ID: 1, Name: "one", PeerURLs: []string{f.url}, ClientURLs: []string{f.url}}
		f.members, f.marker, f.leader = []joiner.Member{one}, "by-hand", leader
		s := newTestAPI(t, longTimeout, f.url).Look(t.Context(), Where{Data: f.cluster, Self: 7})
		if len(s.Recoveries) != 1 || s.Recoveries[0].Claims != want {
			t.Errorf("with leader %s: got %+v, want one marker with Claims %v", leader, s.Recoveries, want)
		}
	}
}

// TestMarkerFoundOnlyThroughData: a member that does not list this host is known only from the data directory, and
// the discovery sources lead elsewhere. Its list is used only if there is no other source.
func TestMarkerFoundOnlyThroughData(t *testing.T) {
	f := newFake(t, 1)
	one := joiner.Member{ID: 1, Name: "one", PeerURLs: []string{f.url}, ClientURLs: []string{f.url}}
	f.members, f.marker = []joiner.Member{one}, "by-hand"
	where := Where{Data: f.cluster, Self: 7, Known: []joiner.Member{one, {ID: 7}}}
	const elsewhere = "http://127.0.0.1:1"
	if s := newTestAPI(t, longTimeout, elsewhere).Look(t.Context(), where); len(s.Recoveries) != 1 || !s.Recoveries[0].Bars(7) || len(s.Clusters)+len(s.Views) > 0 {
		t.Errorf("%+v", s)
	}

	if s := newTestAPI(t, longTimeout).Look(t.Context(), where); len(s.Clusters) != 1 || len(s.Clusters[0].Members) != 1 {
		t.Errorf("without a source: %+v", s)
	}

	where.Self = 1 // then the fake is this host itself
	if s := newTestAPI(t, longTimeout, elsewhere).Look(t.Context(), where); len(s.Recoveries) > 0 {
		t.Errorf("%+v", s)
	}
}

// TestRecoveryMarker writes two recovery markers. Only the hosts that they can affect read them, and that
// needs no quorum.
func TestRecoveryMarker(t *testing.T) {
	f := newFake(t, 1)
	f.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{"http://127.9.9.1:1"}, ClientURLs: []string{f.url}}}
	a := newTestAPI(t, longTimeout, f.url)
	for i, barred := range []joiner.ID{7, 8} {
		if i == 0 {
			lookAt(t, a)
		}
		if err := a.MarkRecovered(t.Context(), f.cluster, joiner.RecoveryMarker{Plan: fmt.Sprint(i), Member: 1, Barred: []joiner.ID{barred}}); err != nil {
			t.Fatal(err)
		}
	}

	f.leader = 0
	for name, c := range map[string]struct {
		where Where
		reads bool
	}{
		"no data":            {Where{}, false},
		"its member":         {Where{Data: f.cluster, Self: 1}, false},
		"left behind":        {Where{Data: f.cluster, Self: 7}, true},
		"of another cluster": {Where{Data: 0xc2, Self: 7}, false},
		"a changed list":     {Where{Discovery: joiner.Discovery{Kind: joiner.KindStatic}}, true},
	} {
		got := a.Look(t.Context(), c.where).Recoveries
		if len(got) > 0 != c.reads {
			t.Errorf("%s: %+v", name, got)
		}
		if c.reads && (len(got) != 1 || got[0].Plan != "1" || !slices.Equal(got[0].Barred, []joiner.ID{8, 7}) || got[0].From.Member != 1 || got[0].From.URL != f.url || !got[0].From.Named) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// TestSurveyFindsTheFormerCluster asks a member of the cluster, a member of another cluster, a closed port, a port that
// accepts connections but does not answer, and a port whose certificate has expired.
func TestSurveyFindsTheFormerCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for a second")
	}

	t.Parallel()
	f := newFake(t, 1)
	f.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{f.url}}}
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	expired := httptest.NewUnstartedServer(f.mux(1))
	expired.Config.ErrorLog = log.New(io.Discard, "", 0)
	expired.TLS = &tls.Config{Certificates: []tls.Certificate{until(t, time.Now().Add(-time.Hour))}}
	expired.StartTLS()
	defer expired.Close()
	frozenURL := "http://" + frozen.Addr().String()
	for _, c := range []struct {
		cluster, chosen, member joiner.ID
		url, at                 string
		unknown                 bool
	}{
		{f.cluster, 9, 1, f.url, f.url, false},
		{f.cluster, 1, 7, f.url, "", false},    // it was replaced
		{f.cluster, 9, 7, f.url, f.url, false}, // a member that the plan does not know was recovered
		{0xc2, 9, 1, f.url, "", false},
		{f.cluster, 9, 1, "http://127.0.0.1:1", "", false},
		{f.cluster, 9, 1, frozenURL, "", true},
		{f.cluster, 9, 1, expired.URL, "", true},
	} {
		a := newTestAPI(t, longTimeout)
		if c.url == frozenURL { // only this server must run into the timeout
			a = newTestAPI(t, time.Second)
		}
		members := []joiner.Member{{ID: c.member, PeerURLs: []string{"http://127.0.0.1:1"}, ClientURLs: []string{c.url}}}
		former := joiner.Former{Cluster: c.cluster, Members: []joiner.ID{c.member}, Survivor: c.chosen}
		s, mayRun := former.MayRun(a.Survey(t.Context(), members, Where{}))
		doubt, _ := s.Doubt()
		switch isUnknown := mayRun && s.Cluster == 0; {
		case isUnknown != c.unknown, isUnknown && !strings.Contains(doubt, c.url):
			t.Errorf("%s: got the doubt %q, want one: %t", c.url, doubt, c.unknown)
		case !isUnknown && s.URL != c.at:
			t.Errorf("%s: the former cluster runs at %q, want %q", c.url, s.URL, c.at)
		}
	}
}

// TestLeftByRestore: a cluster was restored from a snapshot of a cluster that had itself been restored.
// Each restore has written a marker with the members of its snapshot. Only hosts with the data of one of
// those members are reported as left behind.
func TestLeftByRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 1)
		for i, member := range []joiner.ID{7, 8} {
			key, mark := joiner.RestoredFrom([]joiner.ID{0xc0 + member}, []joiner.ID{member}, time.Now().Add(time.Duration(i)*time.Hour))
			c.keys[key] = &mvccpb.KeyValue{Key: []byte(key), Value: []byte(mark.Value())}
		}

		for name, w := range map[string]struct {
			where Where
			left  bool
		}{
			"the last one":            {Where{Data: 0xc2, Self: 8}, true},
			"the one before":          {Where{Data: 0xc3, Self: 7}, true},
			"a newer member":          {Where{Data: 0xc8, Self: 9}, true},
			"another cluster":         {Where{Data: 0xc2, Self: 9}, false},
			"the restored cluster":    {Where{Data: farID, Self: 7}, false},
			"a host without its data": {Where{}, false},
			"restored at once":        {Where{Data: 0xc2, Self: 9, Restore: joiner.RecoveryMarker{Barred: []joiner.ID{8}}}, true},
			"without that member":     {Where{Data: 0xc2, Self: 9, Restore: joiner.RecoveryMarker{Former: []joiner.ID{0xc8}}}, true},
			"restored from this one":  {Where{Data: 0xc2, Self: 9, Restore: joiner.RecoveryMarker{Barred: []joiner.ID{8}, Former: []joiner.ID{farID}}}, false},
		} {
			got := farAPI(t, c).Look(t.Context(), w.where).Recoveries
			if (len(got) == 1) != w.left || w.left && (got[0].Restored != farID || !got[0].Bars(w.where.Self) || got[0].Unread != "") {
				t.Errorf("%s: %+v", name, got)
			}
		}
	})
}
