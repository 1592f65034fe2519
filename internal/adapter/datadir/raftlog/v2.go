package raftlog

import (
	"encoding/json"
	"slices"
	"strings"
)

// Up to etcd 3.5, clients of the v2 API keep their keys below /1 of the v2 store, and their users and
// roles below /2. None of this is in the database.
const (
	keysDir = "1"
	authDir = "2"
)

// maxTopKeys is the maximum number of top-level keys that are listed. A check only needs to know whether
// there is any key, and the names are for messages.
const maxTopKeys = 64

// V2 is what clients of the v2 API keep in a store.
type V2 struct {
	// Keys are the top-level keys and directories, sorted. Empty directories are included. Hidden keys,
	// whose names begin with an underscore, are not, because etcd does not list them.
	Keys []string
	// Auth is true if the store has users or roles.
	Auth bool
}

// Empty reports whether the store has no client data, so that etcd 3.6 accepts it
// (membership.IsMetaStoreOnly).
func (v V2) Empty() bool { return len(v.Keys) == 0 && !v.Auth }

func (v *V2) addKey(name string) {
	at, found := slices.BinarySearch(v.Keys, "/"+name)
	if !found && !strings.HasPrefix(name, "_") && len(v.Keys) < maxTopKeys {
		v.Keys = slices.Insert(v.Keys, at, "/"+name)
	}
}

// read reads a child of the root of a store.
func (v *V2) read(d *json.Decoder, name string) error {
	switch name {
	case keysDir:
		return children(d, func(key string) error { v.addKey(key); return skip(d) })
	case authDir: // /2/users and /2/roles stay when they are empty
		return children(d, func(string) error {
			return children(d, func(string) error { v.Auth = true; return skip(d) })
		})
	}
	return skip(d)
}

// v2Request is a log entry in the format of the v2 API.
type v2Request struct {
	index        uint64
	method, path string
}

// v2Methods are the methods of an etcdserverpb.Request. QGET is a quorum read, and SYNC expires keys.
var v2Methods = []string{"PUT", "POST", "DELETE", "QGET", "SYNC"}

// parseV2Request parses an etcdserverpb.Request, alone or in field 2 of an InternalRaftRequest.
func parseV2Request(e entry) (r v2Request, is bool) {
	if e.kind != entryNormal {
		return r, false
	}

	request := e.data
	if inner := nestedMessage(request, 2); !slices.Contains(v2Methods, string(inner)) {
		request = inner
	}

	if len(request) == 0 {
		return r, false
	}

	path := nestedMessage(request, 3)
	r = v2Request{e.index, string(nestedMessage(request, 2)), string(path[:min(len(path), maxPathOffset)])}
	return r, slices.Contains(v2Methods, r.method)
}

// isFromMember reports whether a member wrote the request, rather than a client. etcd 3.6 accepts such
// requests.
func (r v2Request) isFromMember() bool { return r.method == "PUT" && strings.HasPrefix(r.path, "/0/") }

// HasV2FormatAfter reports whether any v2 API request follows the snapshot at m, even one that a member
// wrote.
func (l *Log) HasV2FormatAfter(m Mark) bool {
	return len(l.v2) > 0 && l.v2[len(l.v2)-1].index > m.Index
}

// HasV2WritesAfter reports whether a client's v2 API request, other than a quorum read, follows the
// snapshot at m.
func (l *Log) HasV2WritesAfter(m Mark) bool {
	return slices.ContainsFunc(l.v2, func(r v2Request) bool { return r.index > m.Index && !r.isFromMember() && r.method != "QGET" })
}

// maxV2Requests is the maximum number of requests that are kept in memory.
const maxV2Requests = 1 << 12

// v2Requests are the v2 API requests of a log, oldest first. Of several requests that affect the same
// top-level key, all but the newest may be dropped.
type v2Requests []v2Request

func (v *v2Requests) add(e entry) {
	for n := len(*v); n > 0 && (*v)[n-1].index >= e.index; n-- { // a new leader replaces entries
		*v = (*v)[:n-1]
	}
	r, is := parseV2Request(e)
	if !is {
		return
	}
	if len(*v) >= maxV2Requests {
		v.compact()
	}
	*v = append(*v, r)
}

// compact keeps only the newest request for each top-level key. If that frees less than half of the capacity,
// it also drops the oldest requests.
func (v *v2Requests) compact() {
	newest := map[string]uint64{}
	for _, r := range *v {
		newest[r.topLevelPath()] = r.index
	}
	*v = slices.DeleteFunc(*v, func(r v2Request) bool { return newest[r.topLevelPath()] != r.index })
	*v = slices.Delete(*v, 0, max(len(*v)-maxV2Requests/2, 0))
}

// topLevelPath returns the path at the top of the store that a request creates or deletes, such as
// "1/service", or "".
func (r v2Request) topLevelPath() string {
	parts := strings.SplitN(strings.Trim(r.path, "/"), "/", 3)
	writes := r.method == "PUT" || r.method == "POST"
	createsTop := len(parts) >= 2 && writes
	deletesTop := len(parts) == 2 && r.method == "DELETE"
	if createsTop || deletesTop {
		return parts[0] + "/" + parts[1]
	}
	return ""
}

// V2After applies the client requests that follow the snapshot at m to saved, the content of that snapshot's
// store. It returns the resulting content, and whether there were any such requests. It assumes that each
// request succeeded, and ignores the expiry of keys and the deletion of users.
func (l *Log) V2After(m Mark, saved V2) (now V2, requests bool) {
	now = V2{slices.Clone(saved.Keys), saved.Auth}
	for _, r := range l.v2 {
		if r.index <= m.Index || r.isFromMember() {
			continue
		}
		requests = true
		switch dir, name, _ := strings.Cut(r.topLevelPath(), "/"); {
		case dir == keysDir && r.method == "DELETE":
			now.Keys = slices.DeleteFunc(now.Keys, func(key string) bool { return key == "/"+name })
		case dir == keysDir:
			now.addKey(name)
		case dir == authDir:
			now.Auth = true
		}
	}

	return now, requests
}
