package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv2 "go.etcd.io/etcd/client/v2"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// RecoveryMarker returns the recovery marker of a cluster, or nil if it has none. The cluster must have a quorum.
func (a *API) RecoveryMarker(ctx context.Context, cluster joiner.ID) (r *joiner.RecoveryMarker, err error) {
	at, err := a.router.quorumMember(ctx, cluster)
	if err == nil {
		err = a.conns.withMemberClient(ctx, at, func(ctx context.Context, k memberClient) (err error) { r, err = k.readMarker(ctx); return err })
	}
	if err != nil {
		return nil, fmt.Errorf("read the recovery marker (key %s) in cluster %s: %w", joiner.RecoveryMarkerKey, cluster, err)
	}
	return r, nil
}

// MarkRecovered clears the alarm that blocks writes in a recovered cluster (joiner.RecoveryAlarm), and
// writes the recovery marker. Members that an earlier recovery left behind stay in the marker. If the
// cluster has this marker already, its content does not change.
func (a *API) MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.RecoveryMarker) error {
	at, err := a.router.quorumMember(ctx, cluster)
	if err == nil {
		err = a.conns.withMemberClient(ctx, at, func(ctx context.Context, k memberClient) error { return k.writeMarker(ctx, r) })
	}
	if err != nil {
		return fmt.Errorf("write the recovery marker (key %s) in cluster %s: %w", joiner.RecoveryMarkerKey, cluster, err)
	}
	return nil
}

var errMarkerChanged = errors.New("another host has changed the key in the meantime")

// markerReader adds the markers of recoveries and restores to an answer. Its methods may be called concurrently.
type markerReader struct {
	where Where
	addrs *addressRules
	conns *conns
}

// withMarker adds the recovery marker to an answer, if the marker can affect what this host does. The read
// does not require a quorum, because the other members of the recovered cluster may be down.
func (mr *markerReader) withMarker(ctx context.Context, ans answer) answer {
	ans = mr.withSuccession(ctx, ans)
	if ans.port == clientPort && len(ans.list) > 0 && mr.where.isFromOtherCluster(ans) {
		ans.leftBehind, ans.markerErr = mr.leftByRestore(ctx, ans)
	}

	if ans.port != clientPort || len(ans.list) == 0 || !mr.where.needsMarker(ans) {
		return ans
	}

	ctx, cancel := mr.conns.withProbeTimeout(ctx)
	defer cancel()
	server, err := mr.conns.memberClient(ans)
	if err == nil {
		ans.marker, err = server.readMarker(ctx)
	}

	ans.markerErr = err
	return ans
}

// needsMarker reports whether the recovery marker can affect what this host does. That is so in only two
// cases. First, this host has data, but the cluster no longer lists its member, so a recovery may have left
// it behind. Second, this host has no data, and the cluster does not have the ID that follows from this
// host's list of initial members, and a marker may explain that.
func (w Where) needsMarker(ans answer) bool {
	if w.Self == 0 {
		return w.Discovery.Listed() && !w.Discovery.Bootstrapped(ans.cluster)
	}
	return !hasMember(ans.list, w.Self) && ans.cluster == w.Data
}

// leftBehindMembers returns the members that the recovery marker names as left behind.
func (a answer) leftBehindMembers() []joiner.ID {
	if a.marker == nil {
		return nil
	}
	return a.marker.Barred
}

// readMarker reads the recovery marker from the server's local data, without a quorum. It returns nil if
// there is none. If the value is too long to receive, the key still counts as a marker, with unknown
// content.
func (c v3Client) readMarker(ctx context.Context) (*joiner.RecoveryMarker, error) {
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey), Serializable: true})
	switch {
	case isTooLong(err):
		return parseMarker(nil), nil
	case err != nil:
		return nil, classifyLockError(ctx, err)
	case len(res.Kvs) == 0:
		return nil, nil
	}
	return parseMarker(res.Kvs[0].Value), nil
}

func parseMarker(value []byte) *joiner.RecoveryMarker {
	r := joiner.ParseRecoveryMarker(value)
	return &r
}

func (c v3Client) writeMarker(ctx context.Context, r joiner.RecoveryMarker) error {
	if _, err := c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: uint64(joiner.RecoveryAlarm), Alarm: pb.AlarmType_CORRUPT}); err != nil {
		return classifyLockError(ctx, err)
	}

	// A recovery may write keys that must last only as long as the alarm, such as the one that keeps Patroni
	// waiting. They are attached to a lease whose ID is joiner.RecoveryAlarm. The error is ignored, because there
	// is usually no such lease, and because it also expires by itself.
	_, _ = c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: int64(joiner.RecoveryAlarm)})
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey)})
	if err != nil {
		return classifyLockError(ctx, err)
	}

	revision := int64(0)
	if len(res.Kvs) > 0 {
		stored := joiner.ParseRecoveryMarker(res.Kvs[0].Value)
		// After returns its receiver, extended by the members that the other marker leaves behind (Barred).
		if stored.Plan == r.Plan && len(stored.After(r).Barred) == len(stored.Barred) {
			return nil // the usual case; do not write it again, which etcd would refuse during an alarm
		}
		revision, r = res.Kvs[0].ModRevision, r.After(stored)
	}

	done, err := c.keys.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{keyModifiedAt(joiner.RecoveryMarkerKey, revision)},
		Success: []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(joiner.RecoveryMarkerKey), Value: []byte(r.Value())})},
	})
	switch {
	case err != nil:
		return classifyLockError(ctx, err)
	case !done.Succeeded:
		return errMarkerChanged
	}

	return nil
}

func (c v2Client) readMarker(ctx context.Context) (*joiner.RecoveryMarker, error) {
	res, err := clientv2.NewKeysAPI(c.Client).Get(ctx, joiner.RecoveryMarkerKey, nil)
	switch {
	case clientv2.IsKeyNotFound(err):
		return nil, nil
	case errors.As(err, new(*http.MaxBytesError)):
		return parseMarker(nil), nil
	case err != nil:
		return nil, v2LockError(err)
	}
	return parseMarker([]byte(res.Node.Value)), nil
}

func (c v2Client) writeMarker(ctx context.Context, r joiner.RecoveryMarker) error {
	keys := clientv2.NewKeysAPI(c.Client)
	options := &clientv2.SetOptions{PrevExist: clientv2.PrevNoExist}
	res, err := keys.Get(ctx, joiner.RecoveryMarkerKey, &clientv2.GetOptions{Quorum: true})
	if err == nil {
		options = &clientv2.SetOptions{PrevIndex: res.Node.ModifiedIndex}
		r = r.After(joiner.ParseRecoveryMarker([]byte(res.Node.Value)))
	}

	if err == nil || clientv2.IsKeyNotFound(err) {
		_, err = keys.Set(ctx, joiner.RecoveryMarkerKey, r.Value(), options)
	}

	if err = v2LockError(err); errors.Is(err, errLockLost) {
		return errMarkerChanged
	}

	return err
}

// RestoreMarkers returns the markers of all restores in the history of the cluster at a client URL.
func (a *API) RestoreMarkers(ctx context.Context, url string) (marks []joiner.RecoveryMarker, err error) {
	return a.conns.restoreMarkers(ctx, url)
}

func (c *conns) restoreMarkers(ctx context.Context, url string) (marks []joiner.RecoveryMarker, err error) {
	ctx, cancel := c.withProbeTimeout(ctx)
	defer cancel()
	server, err := c.grpc.get(url)
	if err != nil {
		return nil, err
	}

	// The range includes the marker of a recovery that happened before the snapshot was taken.
	res, err := server.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveryMarkerKey), RangeEnd: []byte(joiner.RestoredKeysEnd), Serializable: true})
	if err != nil {
		return nil, cause(ctx, err)
	}

	for _, kv := range res.Kvs {
		marks = append(marks, joiner.ParseRecoveryMarker(kv.Value))
	}

	return joiner.SinceLastCopy(marks), nil
}

// A cluster that was restored from a snapshot has a new cluster ID. To a host with data of the former
// cluster it looks like an unrelated cluster, and only its markers show that this data was left behind.

// isFromOtherCluster reports whether an answer comes from a different cluster than the one in this host's data.
func (w Where) isFromOtherCluster(ans answer) bool {
	return w.Self != 0 && ans.cluster != w.Data
}

// leftByRestore returns a marker that bars this host's member, if a restore has left its data behind. That is the case
// if the answering cluster was restored from a snapshot that contains this host's member, or from a snapshot of
// this host's cluster. If this host's data was itself restored, it is also the case if both restores have
// the same origin. Neither has then replaced the other, so the marker has no time.
func (mr *markerReader) leftByRestore(ctx context.Context, ans answer) (*joiner.RecoveryMarker, error) {
	if ans.api != "v3" { // etcd 2 cannot be restored from a snapshot
		return nil, nil
	}

	w := mr.where
	marks, err := mr.conns.restoreMarkers(ctx, ans.url)
	if i := slices.IndexFunc(marks, func(mark joiner.RecoveryMarker) bool { return mark.LeftByRestore(w.Self, w.Data) }); i >= 0 {
		return &joiner.RecoveryMarker{Barred: []joiner.ID{w.Self}, Time: marks[i].Time}, err
	}
	if slices.ContainsFunc(marks, func(mark joiner.RecoveryMarker) bool { return w.restoredFromSameOrigin(ans.cluster, mark) }) {
		return &joiner.RecoveryMarker{Barred: []joiner.ID{w.Self}}, err
	}
	return nil, err
}

// restoredFromSameOrigin reports whether this host's data and the cluster with this marker were restored
// from snapshots of the same cluster. It returns false if this host's restore replaced that very cluster,
// because the operator has then abandoned the cluster, and not this host's data.
func (w Where) restoredFromSameOrigin(cluster joiner.ID, mark joiner.RecoveryMarker) bool {
	return mark.SharesOrigin(w.Restore) && !slices.Contains(w.Restore.Former, cluster)
}

// withSuccession adds to an answer whether its cluster is a successor, that is, whether it was restored from the
// cluster that the discovery token bootstrapped. If this host has SuccessionKeys, it asks only a server that TLS
// has verified, because any other could copy the ID and the marker of a real successor. Without keys, it asks any
// server, but only for the kind of token that Where.SuccessionKeys describes.
func (mr *markerReader) withSuccession(ctx context.Context, ans answer) answer {
	keys := mr.where.SuccessionKeys
	token := mr.where.Discovery
	isV3Client := ans.port == clientPort && ans.api == "v3" && ans.isComplete()
	isTrusted := mr.addrs.verifies(ans.endpoint)
	if len(keys) == 0 {
		isTrusted = token.IsTakenBeforeRestore()
	}

	if !isV3Client || !isTrusted || !token.MayBeSuccessor(ans.cluster) {
		return ans
	}

	marks, err := mr.conns.restoreMarkers(ctx, ans.url)
	ans.successionChecked, ans.isSuccessor = err == nil, keys.Succeeds(token, ans.cluster, marks)
	return ans
}
