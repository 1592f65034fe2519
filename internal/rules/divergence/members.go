package divergence

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// OfMembers compares samples of running voters, which all are from the same revision. The cluster has that many
// voters, of which some may not have answered.
func OfMembers(samples []Sample, voters int) joiner.Divergence {
	if len(samples) == 0 {
		return joiner.Divergence{}
	}

	requests := commonRequests(samples)
	var largest []Sample
	for _, s := range samples {
		equal := filter.Keep(samples, func(other Sample) bool { return s.equals(other, requests) })
		if len(equal) > len(largest) {
			largest = equal
		}
	}

	result := joiner.Divergence{Revision: samples[0].Revision}
	hasQuorum := len(largest) > voters/2
	for _, s := range samples {
		switch {
		case hasQuorum && s.equals(largest[0], requests):
			result.Agreeing = append(result.Agreeing, s.Member)
		case len(largest) < len(samples):
			result.Differing = append(result.Differing, s.Member)
		}
	}
	return result
}

// commonRequests returns the requests to which all members that have the revision have responded.
func commonRequests(samples []Sample) (common []Request) {
	samples = filter.Drop(samples, func(s Sample) bool { return s.IsBehind })
	responses := map[Request]int{}
	for _, s := range samples {
		for request := range s.Responses {
			responses[request]++
			if responses[request] == len(samples) {
				common = append(common, request)
			}
		}
	}
	return common
}

func (s Sample) equals(other Sample, requests []Request) bool {
	differs := func(r Request) bool {
		a, b := s.Responses[r], other.Responses[r]
		return a.Count != b.Count || !slices.Equal(a.Keys, b.Keys)
	}
	if s.IsBehind || other.IsBehind { // it has shown no keys, so two such members may differ from each other too
		return s.Member == other.Member
	}
	return !slices.ContainsFunc(requests, differs)
}

// OfMembersAhead resolves a tie in which most members lack the revision of the samples. If those agree at an earlier
// revision, the others have writes that the quorum has never made.
func OfMembersAhead(samples []Sample, earlier joiner.Divergence, voters int) (result joiner.Divergence, hasQuorum bool) {
	for _, s := range samples {
		result.Revision = s.Revision
		if s.IsBehind && slices.Contains(earlier.Agreeing, s.Member) {
			result.Agreeing = append(result.Agreeing, s.Member)
		} else if !s.IsBehind {
			result.Differing = append(result.Differing, s.Member)
		}
	}
	return result, len(result.Agreeing) > voters/2
}
