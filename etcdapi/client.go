package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"syscall"
	"time"
)

// askClient asks a client port for a member list that a quorum has confirmed. If there is no quorum, it
// returns the member's local list.
func (a *API) askClient(ctx context.Context, c endpoint, listOnly bool) answer {
	byGRPC := func() answer {
		ans := answer{endpoint: c, api: "v3", listOnly: listOnly}
		ans.err = a.askV3(ctx, &ans)
		return ans
	}
	if a.speaksGRPC(c) {
		byGRPC = async(byGRPC)
	} else {
		a.conns.connect(c.url) // connect during the version request, because most servers speak gRPC
	}
	v, expiry, err := a.versionOf(ctx, c)
	ans := answer{endpoint: c, api: "v3", err: err}
	switch {
	case err == nil && v.server.Major == 2:
		a.conns.drop(c.url)
		ans.api, ans.versions = "v2", v
		ans.err = a.askV2(ctx, &ans)
	case err == nil:
		ans = byGRPC()
	case maybeOnlyGRPC(ctx, err):
		if ans = byGRPC(); ans.err != nil {
			ans.err = fmt.Errorf("%w; and by gRPC: %w", err, ans.err)
		}
	case !a.speaksGRPC(c):
		a.conns.drop(c.url) // otherwise gRPC would back off before it reconnects, and the next Look would fail
	}
	ans.certificateExpiry, ans.clusterVersion = expiry, v.clusterVersion
	if !ans.server.Known() {
		ans.versions = v
	}
	return ans
}

func (a *API) versionOf(ctx context.Context, c endpoint) (versions, time.Time, error) {
	where := c.url + "/version"
	r, err := get(ctx, a.client, where)
	if err != nil {
		return versions{}, time.Time{}, err
	}
	v, err := parseVersions(r.body)
	if err != nil {
		return versions{}, time.Time{}, fmt.Errorf("GET %s: %w", where, err)
	}
	return v, r.expiry, nil
}

// maybeOnlyGRPC reports whether the port may speak only gRPC, as with etcd's
// --listen-client-http-urls.
func maybeOnlyGRPC(ctx context.Context, err error) bool {
	if errors.As(err, new(tlsError)) || errors.Is(err, syscall.ECONNREFUSED) || ctx.Err() != nil {
		return false
	}
	var status statusError
	if errors.As(err, &status) {
		return status.code == http.StatusMethodNotAllowed || status.code == http.StatusUnsupportedMediaType
	}
	return true
}
