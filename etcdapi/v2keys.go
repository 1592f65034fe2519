package etcdapi

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// V2Data asks the members of a cluster, which an earlier Look has found, for their keys and users in the v2
// API. Only an etcd with --enable-v2 answers. None of the requests is a quorum read, because such a read
// goes through the raft log, and would crash every etcd 3.6 in the cluster.
func (a *API) V2Data(ctx context.Context, cluster joiner.ID) (found joiner.V2Data) {
	a.mu.Lock()
	witnesses := a.accepted[cluster].witnesses
	a.mu.Unlock()
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	for v := range askAll(ctx, witnesses, a.v2DataAt) {
		if len(v.Keys) > 0 || v.Auth {
			return v
		}
		if v.At != "" {
			found = v
		}
	}
	return found
}

// maxV2Keys limits the number of keys that are reported.
const maxV2Keys = 64

func (a *API) v2DataAt(ctx context.Context, ans answer) (v joiner.V2Data) {
	// With --experimental-enable-v2v3, the keys are stored in the v3 database, and this response is empty.
	if _, err := getJSON[struct{}](ctx, a.client, ans.url+"/v2/stats/store"); err != nil {
		return v
	}
	v.At, v.Auth = ans.url, a.hasV2Auth(ctx, ans.url)
	top, _ := getJSON[struct {
		Node struct{ Nodes []struct{ Key string } }
	}](ctx, a.client, ans.url+"/v2/keys/")
	for _, n := range top.Node.Nodes {
		v.Keys = append(v.Keys, n.Key)
	}
	slices.Sort(v.Keys)
	v.Keys = v.Keys[:min(len(v.Keys), maxV2Keys)]
	return v
}

// hasV2Auth reports whether there are users or roles of the API v2. The role root is built in.
func (a *API) hasV2Auth(ctx context.Context, base string) bool {
	type list struct{ Users, Roles []json.RawMessage }
	users, err := getJSON[list](ctx, a.client, base+"/v2/auth/users")
	if status, is := errors.AsType[statusError](err); is && status.code == http.StatusUnauthorized {
		return true // authentication is enabled, so the user root exists
	}
	roles, _ := getJSON[list](ctx, a.client, base+"/v2/auth/roles")
	return len(users.Users) > 0 || len(roles.Roles) > 1
}

func getJSON[T any](ctx context.Context, c *http.Client, url string) (body T, err error) {
	r, err := get(ctx, c, url)
	if err == nil {
		err = json.Unmarshal(r.body, &body)
	}
	return body, err
}
