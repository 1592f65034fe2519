package etcdapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// Rosters asks each of these client URLs for a member list that a quorum has confirmed. Unlike Look, it
// needs only the permissions of an ordinary application, asks no peer ports, and does not go on to ask the
// listed members. The caller must trust the URLs, because the password may be sent to them. If this host
// uses TLS, plain http URLs are skipped unless they are in Config.Endpoints.
func (a *API) Rosters(ctx context.Context, urls []string) (lists []joiner.Testimony, failures []joiner.Failure) {
	var asked []endpoint
	a.mu.Lock()
	for _, raw := range urls {
		c, err := parseClientURL(raw, a.clientScheme)
		allowed := !a.refusesPlain(c) || slices.Contains(a.endpoints, c)
		if err == nil && allowed && !slices.Contains(asked, c) {
			asked, a.mayGetPassword[c] = append(asked, c), true
		}
	}
	a.mu.Unlock()
	for ans := range askAll(ctx, sortedFirstN(asked, maxEndpoints), a.askMemberList) {
		if err := cmp.Or(ans.err, ans.quorumErr); err != nil {
			failures = append(failures, joiner.Failure{URL: ans.url, Error: err.Error(), Denied: denialReason(err)})
			continue
		}
		lists = append(lists, joiner.Testimony{
			URL: ans.url, Cluster: ans.cluster, Member: ans.member, Members: ans.list,
			Verified: a.verifies(ans.endpoint), Named: slices.Contains(a.endpoints, ans.endpoint), IP: a.resolved.ip(ans.url),
		})
	}
	slices.SortFunc(failures, func(a, b joiner.Failure) int { return cmp.Compare(a.URL, b.URL) })
	return lists, failures
}

func (a *API) askMemberList(ctx context.Context, c endpoint) answer {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	ans := answer{endpoint: c}
	v, _, err := a.versionOf(ctx, c)
	switch {
	case err != nil && !maybeOnlyGRPC(ctx, err):
		ans.err = err
	case v.server.Major == 2:
		return a.askForList(ctx, c)
	default:
		ans.versions = v
		ans.err = a.memberListV3(ctx, &ans)
	}
	return ans
}

func (a *API) memberListV3(ctx context.Context, ans *answer) error {
	c, err := a.conns.get(ans.url)
	if err != nil {
		return fmt.Errorf("dial %s: %w", ans.url, err)
	}
	if !hasLinearizableMemberList(ans.server) {
		// This etcd version lists the members without consulting the quorum, so do a linearizable read first.
		// Even a denied read is enough, because etcd consults the quorum before it checks permissions.
		if _, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), CountOnly: true}); err != nil && denialReason(err) == "" {
			return fmt.Errorf("ask the quorum: %w", cause(ctx, err))
		}
	}
	l := c.listMembers(ctx)
	if l.err == nil {
		ans.cluster, ans.member = joiner.ID(l.Header.GetClusterId()), joiner.ID(l.Header.GetMemberId())
	}
	ans.list, err = l.membersFrom(ans)
	return err
}

// RestoreMarks returns the markers of all restores in the history of the cluster at a client URL.
func (a *API) RestoreMarks(ctx context.Context, url string) (marks []joiner.Recovered, err error) {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	server, err := a.conns.get(url)
	if err != nil {
		return nil, err
	}
	// The range includes the marker of a recovery that happened before the snapshot was taken.
	res, err := server.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), RangeEnd: []byte(joiner.RestoredKeysEnd), Serializable: true})
	if err != nil {
		return nil, cause(ctx, err)
	}
	for _, kv := range res.Kvs {
		marks = append(marks, joiner.ParseRecovered(kv.Value))
	}
	return marks, nil
}
