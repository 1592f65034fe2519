package divergence

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// There are two ways to compare the running members: a sample of keys, which is cheap and misses much, and the hashes of
// all data. Both feed one Verdict. A member is outvoted if a quorum that agrees contradicts it in either. That lasts until
// its hash is equal to theirs, or it is no voter any more. An equal sample ends nothing, because the keys of a sample
// change.
//
// Wrong data spreads, because a leader sends its database to members that are new or far behind. Suppose that n2 and n3
// have outvoted n1, and that n2 then gets the database of n1. Now two members agree on the wrong value, and n3 has the
// only right copy. So an outvoted member does not count towards a quorum. That is not enough once n1 has been replaced by
// a copy of n2. So n3 also cannot be outvoted, because it was in the majority, until all hashes have been equal once.

// Verdict is what the comparisons have shown about the data of a cluster's members. Each host keeps one on its disk, and
// shares its changes through a key in the cluster. It is a stored format.
type Verdict struct {
	// Tried is the last attempt to compare the hashes, Compared the last one that had a result, and Equal the last one in
	// which all voters had the same hash.
	Tried    time.Time `json:"tried"`
	Compared time.Time `json:"compared,omitzero"`
	Equal    time.Time `json:"equal,omitzero"`
	// Sampled is when a sample of keys has outvoted a member, if that was after Tried.
	Sampled  time.Time `json:"sampled,omitzero"`
	Revision int64     `json:"revision,omitempty"`

	Differing []Suspect `json:"differing,omitempty"`
	// Tied reports that the hashes differ among the members of Differing that are not outvoted.
	Tied bool `json:"tied,omitempty"`
	// Majority lists the members that have outvoted another one since Equal.
	Majority []joiner.ID `json:"majority,omitempty"`

	// The other fields are stored only on the host.

	// Confirmed is this host's member, if a comparison by this host has outvoted it. The cluster's key is not signed, so
	// only this field may stop a member, or keep it down.
	Confirmed joiner.ID `json:"confirmed,omitempty"`
	// Recorded identifies the last version of the cluster's key that this host knows. Adopted is when it has taken another
	// host's result from there, or zero if the last result is its own.
	Recorded time.Time `json:"recorded,omitzero"`
	Adopted  time.Time `json:"adopted,omitzero"`
}

// Suspect is a member whose data differs.
type Suspect struct {
	ID         joiner.ID `json:"id"`
	Name       string    `json:"name"`
	IsOutvoted bool      `json:"outvoted,omitempty"`
	// Agrees is set for the members of a tie that are known to have the same data as each other.
	Agrees bool `json:"agrees,omitempty"`
}

// ParseVerdict returns the zero value for a record that is missing or damaged, so that the hashes are compared again.
func ParseVerdict(stored []byte) (v Verdict) {
	if json.Unmarshal(stored, &v) != nil {
		return Verdict{}
	}

	// A record may lack the fields that follow from the others.
	for i := range v.Differing {
		v.Differing[i].IsOutvoted = v.Differing[i].IsOutvoted || !v.Tied
	}
	if v.Compared.Equal(v.Tried) && len(v.Differing)+len(v.Majority) == 0 {
		v.Equal = cmp.Or(v.Equal, v.Compared)
	}
	return v
}

// Value returns the stored form.
func (v Verdict) Value() []byte {
	value, _ := json.Marshal(v) // cannot fail: its times were parsed or are current
	return value
}

// Shared returns the form for the cluster's key.
func (v Verdict) Shared() Verdict {
	v.Confirmed, v.Recorded, v.Adopted = 0, time.Time{}, time.Time{}
	return v
}

// AfterSharing returns the verdict of a host that has written it to the cluster's key.
func (v Verdict) AfterSharing() Verdict {
	v.Recorded = v.version()
	return v
}

// version may come from another host's clock, so it only serves to recognize a record.
func (v Verdict) version() time.Time { return cmp.Or(v.Sampled, v.Tried) }

// Adopt returns the verdict of a host that has read the cluster's key.
func (v Verdict) Adopt(shared Verdict, now time.Time) Verdict {
	if shared.version().IsZero() || shared.version().Equal(v.Recorded) {
		return v
	}

	// The other host may not have known the majority, for example if it is new and a client had deleted the key.
	if hasBeenEqual := !shared.Equal.IsZero() && !shared.Equal.Equal(v.Equal); !hasBeenEqual {
		shared.Equal, shared.Majority = v.Equal, union(v.Majority, shared.Majority)
	}
	shared.Confirmed, shared.Recorded, shared.Adopted = v.Confirmed, shared.version(), now
	return shared
}

// Among limits the verdict to the voters of a member list that a quorum has confirmed.
func (v Verdict) Among(members []joiner.Member) Verdict {
	voters := votersOf(members)
	isVoter := func(id joiner.ID) bool {
		return slices.ContainsFunc(voters, func(m joiner.Member) bool { return m.ID == id })
	}

	// An operator who recovers the cluster from an outvoted member has overruled the majority.
	hasLostMajority := len(v.Majority) > 0 && !slices.ContainsFunc(v.Majority, isVoter)
	if len(voters) == 1 && isVoter(v.Confirmed) {
		v.Confirmed = 0
	}
	if len(voters) == 1 || hasLostMajority {
		v.Differing, v.Tied, v.Majority = nil, false, nil
		return v
	}

	// Only a record from another host can outvote a member of the majority, or all voters.
	isCredible := !slices.ContainsFunc(v.Majority, v.names) &&
		slices.ContainsFunc(voters, func(m joiner.Member) bool { return !v.names(m.ID) })

	var suspects []Suspect
	for _, m := range voters {
		switch i := slices.IndexFunc(v.Differing, func(s Suspect) bool { return s.ID == m.ID }); {
		case !isCredible:
			suspects = append(suspects, Suspect{ID: m.ID, Name: m.Name, Agrees: !v.names(m.ID)})
		case i >= 0:
			suspects = append(suspects, Suspect{m.ID, m.Name, v.names(m.ID), v.Differing[i].Agrees})
		}
	}
	return v.withSuspects(suspects)
}

// AfterLossOf returns the verdict for a host without data, whose former member is given, or is the zero value. That member's
// data is gone, or has been given up, so a tie with it protects nothing. If it answers, it runs on another machine.
func (v Verdict) AfterLossOf(former joiner.Member) Verdict {
	return v.withSuspects(filter.Drop(v.Differing, func(s Suspect) bool { return s.ID == former.ID && !former.Health.QuorumConfirmed }))
}

// withSuspects ends a tie of which only one side is left.
func (v Verdict) withSuspects(all []Suspect) Verdict {
	isOutvoted := func(s Suspect) bool { return s.IsOutvoted }
	tied := filter.Drop(all, isOutvoted)
	v.Differing, v.Tied = all, len(tied) > 1 && slices.ContainsFunc(tied, func(s Suspect) bool { return !s.Agrees })
	if !v.Tied {
		v.Differing = filter.Keep(all, isOutvoted)
	}
	return v
}

// Outvotes reports whether a quorum has contradicted a member, as far as this host knows.
func (v Verdict) Outvotes(member joiner.ID) bool {
	return v.names(member) || (member != 0 && member == v.Confirmed)
}

// names is Outvotes for the part of the verdict that the hosts share.
func (v Verdict) names(member joiner.ID) bool {
	return slices.ContainsFunc(v.Differing, func(s Suspect) bool { return s.ID == member && s.IsOutvoted })
}

// IsInMajority reports whether a member has outvoted another one since all hashes were last equal.
func (v Verdict) IsInMajority(member joiner.ID) bool { return slices.Contains(v.Majority, member) }

// Trusts reports whether nothing suggests that a member has wrong data. One that has joined since another was outvoted may
// have copied that data.
func (v Verdict) Trusts(member joiner.ID) bool {
	return !v.Tied && !v.Outvotes(member) && (len(v.Majority) == 0 || v.IsInMajority(member))
}

// AfterSample returns the verdict after this host, whose member is self or zero, has compared a few keys. A tie of a sample
// is not kept, because each run takes another sample.
func (v Verdict) AfterSample(found joiner.Divergence, members []joiner.Member, self joiner.ID, now time.Time) Verdict {
	quorum, _ := v.weigh(found, members)
	if v.Tied || quorum == nil || len(found.Differing) == 0 { // members whose hashes differ do not agree, whatever a sample shows
		return v
	}

	next := v.outvote(found.Differing, quorum, self).Among(members)
	if !slices.Equal(next.Differing, v.Differing) {
		next.Sampled, next.Revision = now, found.Revision
	}
	return next
}

// AfterHashes is like AfterSample, for an attempt to compare the hashes. compared lists the members that have given one.
func (v Verdict) AfterHashes(found joiner.Divergence, compared []joiner.ID, members []joiner.Member, self joiner.ID, now time.Time) Verdict {
	v.Tried, v.Sampled, v.Adopted = now, time.Time{}, time.Time{}
	isComplete := len(compared) > 0 && len(compared) == len(votersOf(members))
	switch {
	case len(found.Differing) == 0 && isComplete:
		return Verdict{Tried: now, Compared: now, Equal: now, Revision: found.Revision, Recorded: v.Recorded}
	case len(found.Differing) == 0:
		return v
	}

	quorum, tie := v.weigh(found, members)
	isCleared := func(id joiner.ID) bool { return quorum != nil && slices.Contains(found.Agreeing, id) }
	if isCleared(v.Confirmed) {
		v.Confirmed = 0
	}
	v.Compared, v.Revision = now, found.Revision
	v.Differing = filter.Drop(v.Differing, func(s Suspect) bool {
		return isCleared(s.ID) || (!s.IsOutvoted && slices.Contains(compared, s.ID))
	})
	for _, id := range tie {
		v.Differing = append(v.Differing, Suspect{ID: id, Agrees: slices.Contains(found.Agreeing, id)})
	}

	if quorum != nil {
		v = v.outvote(found.Differing, quorum, self)
	}
	return v.Among(members)
}

// weigh applies the earlier verdict to a comparison. It returns either the quorum that outvotes the members that differ,
// or the members of a tie, or neither if too few have answered.
func (v Verdict) weigh(found joiner.Divergence, members []joiner.Member) (quorum, tie []joiner.ID) {
	agreeing, differing := filter.Drop(found.Agreeing, v.Outvotes), filter.Drop(found.Differing, v.Outvotes)
	switch {
	case len(agreeing) > len(votersOf(members))/2 && !slices.ContainsFunc(differing, v.IsInMajority):
		return agreeing, nil
	case len(differing) > 0 && len(agreeing)+len(differing) > 1:
		return nil, union(agreeing, differing)
	}
	return nil, nil
}

func (v Verdict) outvote(differing, quorum []joiner.ID, self joiner.ID) Verdict {
	v.Differing, v.Majority = slices.Clone(v.Differing), union(v.Majority, quorum)
	for _, id := range differing {
		v.Differing = append(v.Differing, Suspect{ID: id, IsOutvoted: true})
	}
	if slices.Contains(differing, self) {
		v.Confirmed = self
	}
	return v
}

// WithSample returns what is known about the members now. The sample is the zero value if none was taken.
func (v Verdict) WithSample(found joiner.Divergence, members []joiner.Member) joiner.Divergence {
	quorum, tie := v.weigh(found, members)
	v = v.AfterSample(found, members, 0, time.Time{})

	now := joiner.Divergence{Revision: cmp.Or(found.Revision, v.Revision)}
	for _, m := range members {
		isSuspect := slices.ContainsFunc(v.Differing, func(s Suspect) bool { return s.ID == m.ID })
		if v.Outvotes(m.ID) {
			now.Outvoted = append(now.Outvoted, m.ID)
		}
		if v.Outvotes(m.ID) || isSuspect || slices.Contains(tie, m.ID) {
			now.Differing = append(now.Differing, m.ID)
		}
	}

	if !v.Tied {
		now.Agreeing = quorum
	}
	if len(found.Differing) == 0 && len(now.Differing) > 0 {
		now.Revision = v.Revision
	}
	return now
}

// NeedsConfirmation reports whether another host has found something else about the member self than its own host has.
func (v Verdict) NeedsConfirmation(self joiner.ID) bool {
	return self != 0 && !v.Adopted.IsZero() && v.names(self) != (v.Confirmed == self)
}

// LeftOutOfHashes returns the voters that are down, if the host of the member s.Self may compare the hashes without them.
// That is only to confirm what another host has found, and only if a quorum still serves while one more member computes its
// hash. Otherwise the second of two outvoted members would go on serving once the first has stopped.
func (v Verdict) LeftOutOfHashes(s joiner.Status) (down []joiner.ID) {
	for _, m := range votersOf(s.Cluster.Members) {
		if !s.IsHealthy(m) && m.Health.Reached == "" {
			down = append(down, m.ID)
		}
	}
	if keepsQuorum := s.Voters-len(down)-1 > s.Voters/2; !keepsQuorum || !v.NeedsConfirmation(s.Self) {
		return nil
	}
	return down
}

// retryPause follows an attempt without a result, if a host is waiting for equal hashes.
const retryPause = 10 * time.Minute

// AreHashesDue reports whether the host of the member self should compare the hashes. That is once a day, and hourly after
// a difference or an attempt without a result. isUnchecked means that the host does not archive diverged data until it
// has seen equal hashes itself.
func (v Verdict) AreHashesDue(self joiner.ID, isUnchecked bool, now time.Time) bool {
	since := now.Sub(cmp.Or(v.Adopted, v.Tried))
	hasFailed := !v.Compared.Equal(v.Tried)
	awaitsEquality := len(v.Differing) == 0 && (isUnchecked || len(v.Majority) > 0)

	switch {
	case since < 0, v.NeedsConfirmation(self): // a time in the future shows that the clock was wrong
		return true
	case awaitsEquality:
		return !hasFailed || since >= retryPause
	case hasFailed || len(v.Differing) > 0:
		return since >= time.Hour
	}
	return since >= 24*time.Hour
}

func votersOf(members []joiner.Member) []joiner.Member {
	return filter.Drop(members, func(m joiner.Member) bool { return m.Learner })
}

func union(a, b []joiner.ID) []joiner.ID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
