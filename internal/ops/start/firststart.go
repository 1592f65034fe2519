package start

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// decide runs the decision of a start. joiner.Run sees only the etcds that are running, so decide also takes account of
// hosts that are about to start a restored cluster (see package peerport).
func (st *Start) decide(ctx context.Context) (joiner.Plan, error) {
	h := st.host
	h.ReadAhead(ctx)
	// NeverStarted means that the data is as a restore has left it.
	if d, _ := h.ReadDisk(); d.NeverStarted { // the decision reports any error
		h.IgnoreUnrelated()
	}

	plan, err := st.run(ctx)
	switch {
	case err != nil || plan.Reason != joiner.ResumeUnconfirmed:
		// Another host's restore matters here only if etcd would start on data that no quorum confirms.
		return plan, err
	case st.Observation().Disk.NeverStarted:
		return st.contestFirstStart(ctx, plan)
	}

	return st.yieldToRestore(ctx, plan)
}

// contestFirstStart returns the plan to start on restored data only if no other host does the same. Each such host
// publishes a claim on its peer port, with the revision of its snapshot, and gives way to a newer one.
func (st *Start) contestFirstStart(ctx context.Context, plan joiner.Plan) (joiner.Plan, error) {
	h := st.host
	receipt := datadir.ReadReceipt(h.Settings().Policy.DataDir)
	if !h.Settings().Policy.Group && !st.knowsOtherHosts(receipt.Members) {
		return plan, nil
	}

	h.Log().Info("this is the first start after a restore: checking that no other host starts a restored cluster too")
	own := peerport.Claim{Cluster: st.Observation().Disk.ClusterID, Revision: receipt.Revision}
	h.RegisterMember(ctx, plan) // new hosts of a group know each other only through the token

	search := rivalSearch{
		start:    st,
		own:      own,
		former:   receipt.Members,
		deadline: time.Now().Add(h.Settings().Timeout),
		sighted:  sightedClusters{},
	}
	publish := func() { st.publishClaim(own) }
	won := peerport.Contest{Own: own, Publish: publish, Withdraw: st.claim.Withdraw, Look: search.poll}.Win(ctx)
	if !won && search.plan.Reason == joiner.ResumeUnconfirmed { // a signal has ended the contest
		return st.run(ctx)
	}

	return search.plan, search.err
}

// rivalSearch finds the other hosts that are about to start a restored cluster.
type rivalSearch struct {
	start    *Start
	own      peerport.Claim
	former   []joiner.Member // of the cluster that the snapshot is from
	deadline time.Time
	sighted  sightedClusters

	// The decision of the latest poll. A contest polls at least once.
	plan joiner.Plan
	err  error
}

// poll implements peerport.Contest.Look. It surveys the other hosts and then decides again, so that one of the two sees
// an etcd that has just become ready.
func (s *rivalSearch) poll(ctx context.Context) (rivals []peerport.Rival, givesUp bool) {
	h, o := s.start.host, s.start.Observation()
	seen := h.API().Probes.Survey(ctx, s.former, host.Where(o.Discovery, o.Hints, 0))
	rivals = rivalsAmong(ctx, seen, s.own, h.Settings().Policy.Unrelated)

	s.plan, s.err = s.start.run(ctx)
	switch {
	case s.err != nil || s.plan.Reason != joiner.ResumeUnconfirmed:
		return nil, true
	case len(rivals) > 0 && time.Now().After(s.deadline):
		s.plan = awaitRival(rivals[0])
		return nil, true
	case len(rivals) > 0:
		s.start.Report(awaitRival(rivals[0]))
	}

	return append(rivals, s.sighted.addNew(seen)...), false
}

// sightedClusters are the clusters that have answered during a contest.
type sightedClusters map[joiner.ID]bool

// addNew returns a rival for each cluster that answers for the first time. That restarts peerport.QuietPeriod, so the
// decision gets more than one chance to read the cluster's recovery markers, which name the members that a recovery or
// a restore has left behind.
func (c sightedClusters) addNew(seen []joiner.Sighting) (rivals []peerport.Rival) {
	for _, s := range seen {
		if s.Cluster != 0 && !c[s.Cluster] && len(c) < host.MaxProbed {
			c[s.Cluster], rivals = true, append(rivals, peerport.Rival{URL: s.URL})
		}
	}
	return rivals
}

func (st *Start) publishClaim(own peerport.Claim) {
	if err := st.claim.Publish(own, st.host.Settings().PeerPortURLs()); err != nil {
		st.host.WarnOnce("claim", fmt.Sprintf("other hosts cannot see that this one is about to start, so start them only when it serves: %v", err))
	}
}

// knowsOtherHosts reports whether the sources or the former members have an address other than this host's.
func (st *Start) knowsOtherHosts(former []joiner.Member) bool {
	at := host.Where(st.Observation().Discovery, st.Observation().Hints, 0)
	urls := slices.Concat(at.Peers, at.Registered, at.Clients, st.host.Settings().Endpoints)
	for _, m := range former {
		urls = append(urls, m.PeerURLs...)
	}

	own := st.host.Settings().Policy.PeerURLs
	return slices.ContainsFunc(urls, func(u string) bool { return !slices.Contains(own, u) })
}

// rivalsAmong asks each unidentified server for its claim.
func rivalsAmong(ctx context.Context, seen []joiner.Sighting, own peerport.Claim, unrelated []string) (rivals []peerport.Rival) {
	identified := filter.Keep(seen, func(s joiner.Sighting) bool { return s.Cluster != 0 })
	for _, s := range seen {
		// A server is no rival if --unrelated names it, or if it has identified itself at its other port.
		_, isUnexplained := joiner.Former{Unrelated: unrelated}.MayRun(append(slices.Clip(identified), s))
		if !peerport.IsUnidentified(s) || !isUnexplained {
			continue
		}
		claim, _ := peerport.Ask(ctx, s.URL)
		isOwn := claim == own // this host may be listed under another name
		if !isOwn && claim != peerport.Yielding {
			rivals = append(rivals, peerport.Rival{URL: s.URL, Claim: claim})
		}
	}

	return rivals
}

func awaitRival(r peerport.Rival) joiner.Plan {
	text := fmt.Sprintf("the host at %s has restored a snapshot too, and only one restored cluster may start", r.URL)
	if r.Claim.Cluster == 0 {
		text = fmt.Sprintf("a server at %s does not answer, and may be an etcd that is starting another restored cluster", r.URL)
	}
	return joiner.Plan{
		Step:   joiner.StepWait,
		Reason: joiner.RecoveryUnclear,
		Exit:   joiner.ExitNotNow,
		Text:   text,
		Hint:   "wait until it has started, or stop it; if it has nothing to do with this cluster, pass --unrelated=" + format.ShellWord(r.URL),
	}
}

// maxYield is how long a claim, which anyone at a member's address can forge, may delay a host that has a member's data.
const maxYield = time.Minute

// yieldToRestore decides again after the host of another member has started a restored cluster, if one is about to.
// Otherwise this host and a third one could start the old cluster at the same moment.
func (st *Start) yieldToRestore(ctx context.Context, plan joiner.Plan) (joiner.Plan, error) {
	m, found := claimingMember(ctx, st.Observation())
	if !found {
		return plan, nil
	}
	st.host.Log().Infof("the host at %s is about to start a restored cluster: waiting for it", m.PeerURLs[0])
	limited, cancel := context.WithTimeout(ctx, maxYield)
	defer cancel()
	peerport.AwaitStart(limited, func() bool {
		seen := st.host.API().Probes.Survey(limited, []joiner.Member{m}, host.Where(joiner.Discovery{}, nil, 0))
		return slices.ContainsFunc(seen, peerport.IsUnidentified)
	})
	return st.run(ctx)
}

// claimingMember returns a member in this host's data at whose address there is a claim. It asks only the ports that have
// failed at once, so it does not delay a cold start of the cluster.
func claimingMember(ctx context.Context, o joiner.Observation) (joiner.Member, bool) {
	for _, f := range o.Failures {
		i := slices.IndexFunc(o.Disk.Members, func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, f.URL) })
		failedAtOnce := !f.Hangs && !f.Unreached && f.Denied == ""
		// The question would end the proof of an empty host, which this host may need in order to bootstrap again.
		if i < 0 || !failedAtOnce || o.HasProofOf(o.Disk.Members[i]) {
			continue
		}
		if claim, found := peerport.Ask(ctx, f.URL); found && claim != peerport.Yielding {
			return o.Disk.Members[i], true
		}
	}
	return joiner.Member{}, false
}
