package etcdapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// longTimeout is a probe timeout that is too long to expire in any test.
const longTimeout = 30 * time.Second

// fake is an etcd 2.3 with fixed answers. It uses one port for clients and peers.
type fake struct {
	url     string
	self    joiner.ID
	cluster joiner.ID
	second  string // the client URL of member 3, which gives the same answers, "" for none

	mu          sync.Mutex // protects the fields below
	leader      joiner.ID
	members     []joiner.Member
	vars        []string // bodies of /debug/vars, the last one repeats
	changes     []string
	asked       int  // the number of requests
	polled      bool // a request was for /debug/vars
	locked      bool // reading keys needs a user
	gotPassword bool // a request had a password
	// rejectsChanges makes every change fail. failsAfterChange applies a change and then reports an error.
	rejectsChanges, failsAfterChange bool
	membershipLock                   string // the value of the membership lock, "" if absent; its index is 5
	marker                           string // the value of the recovery marker, "" if absent; its index is 5 too
}

func newFake(t *testing.T, self joiner.ID) *fake {
	f := &fake{self: self, cluster: 0xc1, leader: self}
	f.url = f.serve(t, self)
	return f
}

// companion is the ID of a healthy member that gives the same answers as the fake. It is needed because a
// list is accepted only from a quorum of the started voters.
const companion = 3

func (f *fake) serve(t *testing.T, as joiner.ID) (url string) {
	server := httptest.NewServer(f.mux(as))
	t.Cleanup(server.Close)
	return server.URL
}

func (f *fake) accompanied(t *testing.T) *fake {
	f.second = f.serve(t, companion)
	return f
}

func (f *fake) mux(as joiner.ID) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, `{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}`)
	})

	mux.HandleFunc("GET /v2/stats/self", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"id":%q,"leaderInfo":{"leader":%q}}`, as, f.leader)
	})

	mux.HandleFunc("GET /v2/keys/", func(w http.ResponseWriter, r *http.Request) {
		if _, _, given := r.BasicAuth(); f.locked && !given {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"errorCode":110,"message":"The request requires user authentication"}`)
			return
		}
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"errorCode":100,"message":"Key not found"}`)
	})

	mux.HandleFunc("PUT /v2/keys/"+membershipLockKey, f.putLock)
	mux.HandleFunc("GET /v2/keys/"+joiner.RecoveryMarkerKey, f.serveMarker)
	mux.HandleFunc("PUT /v2/keys/"+joiner.RecoveryMarkerKey, f.serveMarker)
	mux.HandleFunc("PUT /v2/keys/_elastic-etcd/lock", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, `{"action":"create","node":{"key":"/_elastic-etcd/lock","value":""}}`)
	})

	mux.HandleFunc("DELETE /v2/keys/_elastic-etcd/lock", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, `{"action":"delete","node":{"key":"/_elastic-etcd/lock"}}`)
	})

	mux.HandleFunc("GET /v2/members", func(w http.ResponseWriter, r *http.Request) { f.list(w) })
	mux.HandleFunc("GET /debug/vars", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, f.nextVars()) })
	mux.HandleFunc("/v2/members/", f.change)
	mux.HandleFunc("POST /v2/members", f.change)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.mu.Lock()
		defer f.mu.Unlock()
		// A probe does not wait for gRPC's preface or for the variables, so they may arrive after it has ended.
		if r.Method != "PRI" && r.URL.Path != "/debug/vars" {
			f.asked++
		}
		_, _, given := r.BasicAuth()
		f.gotPassword = f.gotPassword || given
		mux.ServeHTTP(w, r)
	})
}

// allMembers includes the companion.
func (f *fake) allMembers() []joiner.Member {
	if f.second == "" {
		return f.members
	}
	return append(slices.Clone(f.members), joiner.Member{ID: companion, Name: "three", PeerURLs: []string{"http://127.9.9.3:1"}, ClientURLs: []string{f.second}})
}

func (f *fake) list(w http.ResponseWriter) {
	w.Header().Set(clusterHeader, f.cluster.String())
	list := []map[string]any{}
	for _, m := range f.allMembers() {
		list = append(list, map[string]any{"id": m.ID, "name": m.Name, "peerURLs": m.PeerURLs, "clientURLs": m.ClientURLs})
	}
	json.NewEncoder(w).Encode(map[string]any{"members": list})
}

func (f *fake) nextVars() string {
	f.polled = true
	if len(f.vars) == 0 {
		return "{}"
	}
	next := f.vars[0]
	if len(f.vars) > 1 {
		f.vars = f.vars[1:]
	}
	return f.withCompanion(next)
}

// withCompanion adds a member that is always caught up.
func (f *fake) withCompanion(body string) string {
	var all map[string]map[string]any
	if f.second == "" || json.Unmarshal([]byte(body), &all) != nil || all["raft.status"] == nil {
		return body
	}
	if progress, ok := all["raft.status"]["progress"].(map[string]any); ok {
		progress[joiner.ID(companion).String()] = map[string]any{"match": all["raft.status"]["commit"]}
	}
	more, _ := json.Marshal(all)
	return string(more)
}

// putLock writes the membership lock if the conditions of the request are met.
func (f *fake) putLock(w http.ResponseWriter, r *http.Request) {
	f.changes = append(f.changes, "PUT the intent")
	q := r.URL.Query()
	switch prev := q.Get("prevValue"); {
	case q.Get("prevExist") == "false" && f.membershipLock != "":
		w.WriteHeader(http.StatusPreconditionFailed)
		fmt.Fprint(w, `{"errorCode":105,"message":"Key already exists"}`)
	case prev != "" && prev != f.membershipLock, q.Get("prevIndex") != "" && q.Get("prevIndex") != "5":
		w.WriteHeader(http.StatusPreconditionFailed)
		fmt.Fprint(w, `{"errorCode":101,"message":"Compare failed"}`)
	default:
		f.membershipLock = r.FormValue("value")
		fmt.Fprint(w, `{"action":"set","node":{"key":"/_elastic-etcd/intent"}}`)
	}
}

func (f *fake) change(w http.ResponseWriter, r *http.Request) {
	f.changes = append(f.changes, r.Method+" "+r.URL.Path)
	if !f.rejectsChanges {
		f.apply(r)
	}
	if f.rejectsChanges || f.failsAfterChange {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.WriteHeader(map[string]int{"POST": http.StatusCreated}[r.Method] | map[string]int{"DELETE": 204, "PUT": 204}[r.Method])
}

func (f *fake) apply(r *http.Request) {
	var body struct{ PeerURLs []string }
	json.NewDecoder(r.Body).Decode(&body)
	id, _ := joiner.ParseID(strings.TrimPrefix(r.URL.Path, "/v2/members/"))
	i := slices.IndexFunc(f.members, func(m joiner.Member) bool { return m.ID == id })
	switch r.Method {
	case http.MethodPost:
		f.members = append(f.members, joiner.Member{ID: 0xadd, PeerURLs: body.PeerURLs})
	case http.MethodDelete:
		f.members = slices.Delete(f.members, i, i+1)
	case http.MethodPut:
		f.members[i].PeerURLs = body.PeerURLs
	}
}

// requested returns the changes that were requested.
func (f *fake) requested() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.changes)
}

// vars returns the body of /debug/vars of a leader.
func vars(leader joiner.ID, commit uint64, match map[joiner.ID]uint64) string {
	progress := map[string]any{}
	for id, m := range match {
		progress[id.String()] = map[string]any{"match": m}
	}
	body, _ := json.Marshal(map[string]any{"raft.status": map[string]any{
		"id": leader, "lead": leader, "term": 7, "commit": commit, "progress": progress,
	}})
	return string(body)
}

// pair returns a fake leader whose list has a second member with the given URLs. No server is started for that
// member.
func pair(t *testing.T, peerURLs, clientURLs []string) *fake {
	f := newFake(t, 1)
	f.members = []joiner.Member{
		{ID: 1, Name: "one", PeerURLs: []string{"http://127.9.9.1:1"}, ClientURLs: []string{f.url}},
		{ID: 2, Name: "two", PeerURLs: peerURLs, ClientURLs: clientURLs},
	}
	f.vars = []string{vars(1, 10, map[joiner.ID]uint64{1: 10, 2: 10})}
	return f.accompanied(t)
}

func newTestAPI(t *testing.T, timeout time.Duration, endpoints ...string) *API {
	t.Helper()
	a, err := New(Config{Endpoints: endpoints, ClientPort: 1, ProbeTimeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// lookAt expects one cluster with a quorum.
func lookAt(t *testing.T, a *API) (joiner.Cluster, Snapshot) {
	t.Helper()
	s := a.Look(context.Background(), Where{})
	if len(s.Clusters) != 1 {
		t.Fatalf("%d clusters in %+v", len(s.Clusters), s)
	}
	return s.Clusters[0], s
}

// neverAnswers blocks until the request is canceled or the test finishes. Both are needed, because a server
// that has received the first bytes of HTTP/2 may not notice that the client is gone.
func neverAnswers(t *testing.T) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-r.Context().Done():
		case <-t.Context().Done():
		}
	}
}
