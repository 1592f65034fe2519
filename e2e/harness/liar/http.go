package liar

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// handler serves both ports. A liar may answer any request on any port.
func (l *Liar) handler(s Story) http.Handler {
	calls := l.grpcServer(s)
	plain := l.mux(s)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc") {
			calls.ServeHTTP(w, r)
			return
		}

		l.called("%s %s", r.Method, r.URL.Path)
		if r.Header.Get("Authorization") != "" {
			l.password("%s %s", r.Method, r.URL.Path)
		}

		w.Header().Set("X-Etcd-Cluster-Id", hex(s.Cluster))
		w.Header().Set("X-Etcd-Index", "5")
		plain.ServeHTTP(w, r)
		for s.Endless {
			if _, err := w.Write(spaces); err != nil {
				return
			}
		}
	})
}

var spaces = bytes.Repeat([]byte(" "), 4096)

func (l *Liar) mux(s Story) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, r *http.Request) { l.version(w, s) })
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, r *http.Request) { l.peerMembers(w) })
	mux.HandleFunc("GET /downgrade/enabled", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "false") })
	mux.HandleFunc("GET /debug/vars", func(w http.ResponseWriter, r *http.Request) { l.vars(w, s) })
	l.serveV2(mux, s)
	return mux // the raft streams return 404, which does not reject any member
}

func (l *Liar) version(w http.ResponseWriter, s Story) {
	agreed := s.Version[:strings.LastIndex(s.Version, ".")] + ".0"
	answer(w, http.StatusOK, map[string]string{"etcdserver": s.Version, "etcdcluster": agreed})
}

func (l *Liar) peerMembers(w http.ResponseWriter) {
	list := []map[string]any{}
	for _, m := range l.store.list() {
		list = append(list, map[string]any{"id": m.ID, "name": m.Name, "peerURLs": m.PeerURLs, "clientURLs": m.ClientURLs, "isLearner": m.Learner})
	}
	answer(w, http.StatusOK, list)
}

// vars returns what a leader publishes about the progress of the members.
func (l *Liar) vars(w http.ResponseWriter, s Story) {
	commit, match := l.store.progress(s.Still)
	progress := map[string]any{}
	for id, m := range match {
		progress[hex(id)] = map[string]any{"match": m, "state": "StateReplicate"}
	}
	answer(w, http.StatusOK, map[string]any{"raft.status": map[string]any{
		"id": hex(s.Self), "lead": hex(s.Leader), "term": s.Term, "commit": commit, "progress": progress}})
}

// serveV2 serves the API of etcd 2.3.
func (l *Liar) serveV2(mux *http.ServeMux, s Story) {
	mux.HandleFunc("GET /v2/stats/self", func(w http.ResponseWriter, r *http.Request) {
		answer(w, http.StatusOK, map[string]any{"id": hex(s.Self), "leaderInfo": map[string]string{"leader": hex(s.Leader)}})
	})

	mux.HandleFunc("GET /v2/members", func(w http.ResponseWriter, r *http.Request) { l.v2Members(w) })
	mux.HandleFunc("/v2/members", l.v2Change)
	mux.HandleFunc("/v2/members/{id}", l.v2Change)
	mux.HandleFunc("/v2/keys/{key...}", func(w http.ResponseWriter, r *http.Request) {
		proof := strings.HasSuffix(r.URL.Path, "quorum-probe") // needs no user, so that the liar seems to have a quorum
		isProtectedKey := s.Wants == UserForKeys && !proof
		needsUser := s.Wants == UserForAll || isProtectedKey
		if needsUser && r.Header.Get("Authorization") == "" {
			refuse(w, http.StatusUnauthorized, 110, "The request requires user authentication")
			return
		}
		l.v2Key(w, r)
	})

	mux.HandleFunc("/v2/auth/", func(w http.ResponseWriter, r *http.Request) {
		if s.Wants == UserForAll {
			refuse(w, http.StatusUnauthorized, 110, "The request requires user authentication")
			return
		}
		http.NotFound(w, r)
	})
}

func (l *Liar) v2Members(w http.ResponseWriter) {
	list := []map[string]any{}
	for _, m := range l.store.list() {
		list = append(list, map[string]any{"id": hex(m.ID), "name": m.Name, "peerURLs": m.PeerURLs, "clientURLs": m.ClientURLs})
	}
	answer(w, http.StatusOK, map[string]any{"members": list})
}

func (l *Liar) v2Change(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<16))
	l.changed("%s %s %s", r.Method, r.URL.Path, body)
	switch r.Method {
	case http.MethodPost:
		var wanted struct{ PeerURLs []string }
		_ = json.Unmarshal(body, &wanted)
		m := l.store.add(wanted.PeerURLs, false)
		answer(w, http.StatusCreated, map[string]any{"id": hex(m.ID), "peerURLs": m.PeerURLs})
		return
	case http.MethodDelete:
		id, _ := strconv.ParseUint(r.PathValue("id"), 16, 64)
		l.store.remove(id)
	}

	w.WriteHeader(http.StatusNoContent)
}

func (l *Liar) v2Key(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	if r.Method != http.MethodGet {
		_ = r.ParseForm()
		l.changed("%s %s %s", r.Method, r.URL.Path, r.Form.Get("value"))
	}

	switch r.Method {
	case http.MethodPut:
		answer(w, http.StatusCreated, map[string]any{"action": "set", "node": node(key, l.store.put(key, Key{Value: r.Form.Get("value")}))})
		return
	case http.MethodDelete:
		l.store.delete(key)
		answer(w, http.StatusOK, map[string]any{"action": "delete", "node": node(key, Key{})})
		return
	}

	k, there := l.store.get(key)
	if !there {
		refuse(w, http.StatusNotFound, 100, "Key not found")
		return
	}

	answer(w, http.StatusOK, map[string]any{"action": "get", "node": node(key, k)})
}

func node(key string, k Key) map[string]any {
	return map[string]any{"key": "/" + key, "value": k.Value, "ttl": int64(k.Left.Seconds()), "modifiedIndex": k.revision, "createdIndex": k.revision}
}

func refuse(w http.ResponseWriter, status, code int, text string) {
	answer(w, status, map[string]any{"errorCode": code, "message": text, "cause": "a liar", "index": 5})
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have gone
}

func hex(id uint64) string { return strconv.FormatUint(id, 16) }
