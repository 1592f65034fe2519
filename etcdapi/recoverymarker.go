package etcdapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv2 "go.etcd.io/etcd/client/v2"
	"go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// MarkRecovered clears the alarm that blocks writes in a recovered cluster (joiner.RecoveryAlarm), and
// writes the recovery marker. Members that an earlier recovery left behind stay in the marker. If the
// cluster has this marker already, its content does not change.
func (a *API) MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.Recovered) error {
	at, err := a.quorumMember(ctx, cluster)
	if err == nil {
		err = a.withLockClientAt(ctx, at, func(ctx context.Context, k lockClient) error { return k.writeMarker(ctx, r) })
	}
	if err != nil {
		return fmt.Errorf("write the recovery marker (key %s) in cluster %s: %w", joiner.RecoveredKey, cluster, err)
	}
	return nil
}

// errMarkerChanged means that another host has written the recovery marker in the meantime.
var errMarkerChanged = errors.New("another host has changed the key in the meantime")

// withMarker adds the recovery marker to an answer, if the marker can affect what this host does. The read
// does not require a quorum, because the other members of the recovered cluster may be down.
func (l *lookState) withMarker(ctx context.Context, ans answer) answer {
	ans = l.withSuccession(ctx, ans)
	if ans.port == clientPort && len(ans.list) > 0 && l.isFromOtherCluster(ans) {
		ans.leftBehind, ans.markerErr = l.leftByRestore(ctx, ans)
	}
	if ans.port != clientPort || len(ans.list) == 0 || !l.needsMarker(ans) {
		return ans
	}
	ctx, cancel := l.api.withProbeTimeout(ctx)
	defer cancel()
	server, err := l.api.memberClient(ans)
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
func (l *lookState) needsMarker(ans answer) bool {
	if l.where.Self == 0 {
		return l.where.Discovery.Listed() && !l.where.Discovery.Founded(ans.cluster)
	}
	_, listed := memberOf(ans.list, l.where.Self)
	return !listed && ans.cluster == l.where.Data
}

// leftBehindMembers returns the members that the recovery marker names as left behind.
func (a answer) leftBehindMembers() []joiner.ID {
	if a.marker == nil {
		return nil
	}
	return a.marker.Barred
}

// answersWithKnownMembers returns the answers of the Look. It also asks the members that are known only from the data
// directory, and appends their answers. It skips that step if this host's member is in an accepted list
// that no single host could have forged (joiner.Belief.Certain).
func (l *lookState) answersWithKnownMembers(ctx context.Context) []answer {
	answers := slices.Clone(l.answers)
	own := l.acceptedLists[l.where.Data]
	if _, listed := memberOf(own.Members, l.where.Self); !listed || !own.Certain() {
		answers = l.askMore(ctx, answers, l.unaskedKnownEndpoints())
	}
	return answers
}

// recoveries returns the recovery markers, each with the member that returned it, followed by an entry for
// each marker that could not be read.
func (l *lookState) recoveries(ctx context.Context, answers []answer) []joiner.Recovery {
	if l.where.Self == 0 || l.acceptedLists[l.where.Data].Certain() {
		return l.markers(answers)
	}
	answers, unread := l.unreadableMarkers(ctx, answers)
	return append(l.markers(answers), unread...)
}

// askMore asks each of the given endpoints that has not answered yet, and appends their answers.
func (l *lookState) askMore(ctx context.Context, answers []answer, more []endpoint) []answer {
	var unheard []endpoint
	for _, c := range more {
		if !slices.Contains(unheard, c) && !slices.ContainsFunc(answers, func(ans answer) bool { return ans.endpoint == c }) {
			unheard = append(unheard, c)
		}
	}
	ask := func(ctx context.Context, c endpoint) answer { return l.withMarker(ctx, l.api.ask(ctx, c)) }
	return slices.AppendSeq(answers, askAll(ctx, sortedFirstN(unheard, maxRemembered), ask))
}

// markers returns the markers of recoveries and restores that client ports have returned.
func (l *lookState) markers(answers []answer) (list []joiner.Recovery) {
	for _, ans := range answers {
		r := joiner.Recovery{Lists: idsOf(ans.list), Claims: ans.quorumConfirmed, From: l.witness(ans)}
		switch {
		case ans.leftBehind:
			r.Restored, r.Barred = ans.cluster, []joiner.ID{l.where.Self}
		case ans.marker != nil:
			r.Recovered = *ans.marker
		case ans.markerErr != nil && !l.isFromOtherCluster(ans):
			r.Unread = ans.markerErr.Error()
		default:
			continue
		}
		list = append(list, r)
	}
	slices.SortFunc(list, byWitness)
	return list
}

func (l *lookState) witness(ans answer) joiner.Witness {
	return joiner.Witness{
		URL: ans.url, Member: ans.member, Verified: l.api.verifies(ans.endpoint), Named: l.isNamedOrGuessedFromNamed(ans.endpoint), For: l.guessOrigins(ans.endpoint), IP: l.api.resolved.ip(ans.url),
	}
}

func byWitness(a, b joiner.Recovery) int { return cmp.Compare(a.From.URL, b.From.URL) }

// unaskedKnownEndpoints returns the addresses of the other members in this host's data that the Look has not asked, or
// whose answer it has ignored because the address was a guess.
func (l *lookState) unaskedKnownEndpoints() (some []endpoint) {
	others := slices.DeleteFunc(slices.Clone(l.where.Known), func(m joiner.Member) bool { return m.ID == l.where.Self && !l.where.Restores })
	for _, c := range l.api.remoteEndpoints(others) {
		_, asked := l.depths[c]
		ignored := slices.ContainsFunc(l.unconfirmed, func(ans answer) bool { return ans.endpoint == c })
		lacksAnswer := !asked || ignored
		if lacksAnswer && !l.refusesPlain(c) {
			some = append(some, c)
		}
	}
	return some
}

// readMarker reads the recovery marker from the server's local data, without a quorum. It returns nil if
// there is none. If the value is too long to receive, the key still counts as a marker, with unknown
// content.
func (c v3Client) readMarker(ctx context.Context) (*joiner.Recovered, error) {
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), Serializable: true})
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

func parseMarker(value []byte) *joiner.Recovered {
	r := joiner.ParseRecovered(value)
	return &r
}

func (c v3Client) writeMarker(ctx context.Context, r joiner.Recovered) error {
	if _, err := c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: uint64(joiner.RecoveryAlarm), Alarm: pb.AlarmType_CORRUPT}); err != nil {
		return classifyLockError(ctx, err)
	}
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey)})
	if err != nil {
		return classifyLockError(ctx, err)
	}
	revision := int64(0)
	if len(res.Kvs) > 0 {
		stored := joiner.ParseRecovered(res.Kvs[0].Value)
		if stored.Plan == r.Plan && len(stored.After(r).Barred) == len(stored.Barred) {
			return nil // the usual case; do not write it again, which etcd would refuse during an alarm
		}
		revision, r = res.Kvs[0].ModRevision, r.After(stored)
	}
	done, err := c.keys.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{keyModifiedAt(joiner.RecoveredKey, revision)},
		Success: []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(joiner.RecoveredKey), Value: []byte(r.Value())})},
	})
	switch {
	case err != nil:
		return classifyLockError(ctx, err)
	case !done.Succeeded:
		return errMarkerChanged
	}
	return nil
}

func (c v2Client) readMarker(ctx context.Context) (*joiner.Recovered, error) {
	res, err := clientv2.NewKeysAPI(c.Client).Get(ctx, joiner.RecoveredKey, nil)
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

func (c v2Client) writeMarker(ctx context.Context, r joiner.Recovered) error {
	keys := clientv2.NewKeysAPI(c.Client)
	options := &clientv2.SetOptions{PrevExist: clientv2.PrevNoExist}
	res, err := keys.Get(ctx, joiner.RecoveredKey, &clientv2.GetOptions{Quorum: true})
	if err == nil {
		options = &clientv2.SetOptions{PrevIndex: res.Node.ModifiedIndex}
		r = r.After(joiner.ParseRecovered([]byte(res.Node.Value)))
	}
	if err == nil || clientv2.IsKeyNotFound(err) {
		_, err = keys.Set(ctx, joiner.RecoveredKey, r.Value(), options)
	}
	if err = v2LockError(err); errors.Is(err, errLockLost) {
		return errMarkerChanged
	}
	return err
}
