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

// MarkRecovered lets a recovered cluster take writes (joiner.RecoveryAlarm), and writes the
// mark of the recovery into it. The members that an earlier recovery left behind stay
// barred. If the cluster has the mark already, nothing changes for its reader.
func (a *API) MarkRecovered(ctx context.Context, cluster joiner.ID, r joiner.Recovered) error {
	at, err := a.quorumMember(ctx, cluster)
	if err == nil {
		err = a.keep(ctx, at, func(ctx context.Context, k keeper) error { return k.mark(ctx, r) })
	}
	if err != nil {
		return fmt.Errorf("write the mark of the recovery (key %s) in cluster %s: %w", joiner.RecoveredKey, cluster, err)
	}
	return nil
}

// errMarkChanged means that another host has written the mark meanwhile.
var errMarkChanged = errors.New("another host has changed the key meanwhile")

// withMark adds the mark of a recovery to an answer, if a decision may need it. The member
// needs no quorum for this: the others of the recovered cluster may be down.
func (l *probe) withMark(ctx context.Context, ans answer) answer {
	ans = l.withSuccession(ctx, ans)
	if ans.port == clientPort && len(ans.list) > 0 && l.servesOther(ans) {
		ans.leaves, ans.unread = l.leftByRestore(ctx, ans)
	}
	if ans.port != clientPort || len(ans.list) == 0 || !l.needsMark(ans) {
		return ans
	}
	ctx, cancel := l.api.bounded(ctx)
	defer cancel()
	server, err := l.api.changer(ans)
	if err == nil {
		ans.mark, err = server.marked(ctx)
	}
	ans.unread = err
	return ans
}

// needsMark reports whether the mark matters. A host with data may have been left behind
// if its cluster does not list it. A host without data may have a list of founders that
// did not form the cluster. No other host asks for the mark.
func (l *probe) needsMark(ans answer) bool {
	if l.where.Self == 0 {
		return l.where.Discovery.Listed() && !l.where.Discovery.Founded(ans.cluster)
	}
	_, listed := memberOf(ans.list, l.where.Self)
	return !listed && ans.cluster == l.where.Data
}

// bars returns the members that the mark names.
func (a answer) bars() []joiner.ID {
	if a.mark == nil {
		return nil
	}
	return a.mark.Barred
}

// withKnown returns the answers. If no certain list has this host's member, it also asks the members
// to which only the data leads, and appends their answers.
func (l *probe) withKnown(ctx context.Context) []answer {
	answers := slices.Clone(l.answers)
	own := l.beliefs[l.where.Data]
	if _, listed := memberOf(own.Members, l.where.Self); !listed || !own.Certain() {
		answers = l.askMore(ctx, answers, l.onlyKnown())
	}
	return answers
}

// recoveries returns the marks with the members that gave them, and then those that could not be read.
func (l *probe) recoveries(ctx context.Context, answers []answer) []joiner.Recovery {
	if l.where.Self == 0 || l.beliefs[l.where.Data].Certain() {
		return l.marks(answers)
	}
	answers, unread := l.lockedOut(ctx, answers)
	return append(l.marks(answers), unread...)
}

// askMore adds the answers of the endpoints that have given none yet.
func (l *probe) askMore(ctx context.Context, answers []answer, more []endpoint) []answer {
	var unheard []endpoint
	for _, c := range more {
		if !slices.Contains(unheard, c) && !slices.ContainsFunc(answers, func(ans answer) bool { return ans.endpoint == c }) {
			unheard = append(unheard, c)
		}
	}
	ask := func(ctx context.Context, c endpoint) answer { return l.withMark(ctx, l.api.ask(ctx, c)) }
	return slices.AppendSeq(answers, askAll(ctx, firstOf(unheard, maxRemembered), ask))
}

// marks returns what client ports say of recoveries and restores.
func (l *probe) marks(answers []answer) (list []joiner.Recovery) {
	for _, ans := range answers {
		r := joiner.Recovery{Lists: idsOf(ans.list), Claims: ans.proven, From: l.witness(ans)}
		switch {
		case ans.leaves:
			r.Restored, r.Barred = ans.cluster, []joiner.ID{l.where.Self}
		case ans.mark != nil:
			r.Recovered = *ans.mark
		case ans.unread != nil && !l.servesOther(ans):
			r.Unread = ans.unread.Error()
		default:
			continue
		}
		list = append(list, r)
	}
	slices.SortFunc(list, byWitness)
	return list
}

func (l *probe) witness(ans answer) joiner.Witness {
	return joiner.Witness{
		URL: ans.url, Member: ans.member, Verified: l.api.verifies(ans.endpoint), Named: l.namedFor(ans.endpoint), For: l.guessedPeers(ans.endpoint), IP: l.api.resolved.ip(ans.url),
	}
}

func byWitness(a, b joiner.Recovery) int { return cmp.Compare(a.From.URL, b.From.URL) }

// onlyKnown returns the addresses of the other members in this host's data that the probe has not
// asked, or only as a guess that it has not counted.
func (l *probe) onlyKnown() (some []endpoint) {
	others := slices.DeleteFunc(slices.Clone(l.where.Known), func(m joiner.Member) bool { return m.ID == l.where.Self && !l.where.Restores })
	for _, c := range l.api.remoteEndpoints(others) {
		_, asked := l.depths[c]
		ignored := slices.ContainsFunc(l.unconfirmed, func(ans answer) bool { return ans.endpoint == c })
		if (!asked || ignored) && !l.refusesPlain(c) {
			some = append(some, c)
		}
	}
	return some
}

// marked reads the server's own copy of the mark. It returns nil if there is none. A
// value that is too long to receive is a mark too.
func (c v3Client) marked(ctx context.Context) (*joiner.Recovered, error) {
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), Serializable: true})
	switch {
	case tooLong(err):
		return parseMark(nil), nil
	case err != nil:
		return nil, orForbidden(ctx, err)
	case len(res.Kvs) == 0:
		return nil, nil
	}
	return parseMark(res.Kvs[0].Value), nil
}

func parseMark(value []byte) *joiner.Recovered {
	r := joiner.ParseRecovered(value)
	return &r
}

func (c v3Client) mark(ctx context.Context, r joiner.Recovered) error {
	if _, err := c.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: uint64(joiner.RecoveryAlarm), Alarm: pb.AlarmType_CORRUPT}); err != nil {
		return orForbidden(ctx, err)
	}
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey)})
	if err != nil {
		return orForbidden(ctx, err)
	}
	revision := int64(0)
	if len(res.Kvs) > 0 {
		stored := joiner.ParseRecovered(res.Kvs[0].Value)
		if stored.Plan == r.Plan && len(stored.After(r).Barred) == len(stored.Barred) {
			return nil // the usual case. Under an alarm, etcd would refuse to write it again
		}
		revision, r = res.Kvs[0].ModRevision, r.After(stored)
	}
	done, err := c.keys.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{keyModifiedAt(joiner.RecoveredKey, revision)},
		Success: []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(joiner.RecoveredKey), Value: []byte(r.Value())})},
	})
	switch {
	case err != nil:
		return orForbidden(ctx, err)
	case !done.Succeeded:
		return errMarkChanged
	}
	return nil
}

func (c v2Client) marked(ctx context.Context) (*joiner.Recovered, error) {
	res, err := clientv2.NewKeysAPI(c.Client).Get(ctx, joiner.RecoveredKey, nil)
	switch {
	case clientv2.IsKeyNotFound(err):
		return nil, nil
	case errors.As(err, new(*http.MaxBytesError)):
		return parseMark(nil), nil
	case err != nil:
		return nil, v2Intent(err)
	}
	return parseMark([]byte(res.Node.Value)), nil
}

func (c v2Client) mark(ctx context.Context, r joiner.Recovered) error {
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
	if err = v2Intent(err); errors.Is(err, errIntentLost) {
		return errMarkChanged
	}
	return err
}
