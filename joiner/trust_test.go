package joiner

import (
	"fmt"
	"slices"
	"testing"
)

// liarURL is an address at which a server answers that is not a member.
const liarURL = "http://10.0.0.9:2379"

func clientURL(n int) string { return member(n, "healthy").ClientURLs[0] }

// says returns the answer of host n about our cluster, with this member list.
func says(n int, list []Member, change ...func(*MemberList)) MemberList {
	t := MemberList{URL: clientURL(n), Cluster: clusterID, Member: initialMemberID(n), Leader: initialMemberID(1), Term: 2, Members: list}
	for _, f := range change {
		f(&t)
	}
	return t
}

func overTLS(t *MemberList)   { t.Verified = true }
func byAddress(t *MemberList) { t.Named = true }

// givenWithoutQuorum marks an answer as given without a quorum.
func givenWithoutQuorum(t *MemberList) { t.Alone = true }

// barring adds the marker of a recovery that left these hosts behind.
func barring(hosts ...int) func(*MemberList) {
	return func(t *MemberList) {
		for _, n := range hosts {
			t.Bars = append(t.Bars, initialMemberID(n))
		}
	}
}

func inTerm(term uint64) func(*MemberList) { return func(t *MemberList) { t.Term = term } }
func from(url string) func(*MemberList)    { return func(t *MemberList) { t.URL = url } }
func as(id ID) func(*MemberList)           { return func(t *MemberList) { t.Member = id } }
func leading(id ID) func(*MemberList)      { return func(t *MemberList) { t.Leader = id } }

// ledTo sets the IP to which the host name of an address resolved.
func ledTo(ip string) func(*MemberList) { return func(t *MemberList) { t.IP = ip } }

// atPeerPort is an answer at the peer port of host n.
func atPeerPort(n int) func(*MemberList) {
	return func(t *MemberList) { t.URL, t.Peer, t.Member, t.Leader, t.Term = hostURL(n), true, 0, 0, 0 }
}

func guessedFor(url string) func(*MemberList) {
	return func(t *MemberList) { t.For = []string{url} }
}

// onlyHost is the list of a liar: itself, at its own address.
func onlyHost(n int) []Member { return []Member{member(n, "healthy")} }

// pairOf is a list of two hosts.
func pairOf(a, b int) []Member { return []Member{member(a, "healthy"), member(b, "healthy")} }

// The rules of docs/internals/strategies.md: which of the answers about one cluster a host accepts, if it knows the token of
// the initial members.
func TestAcceptLists(t *testing.T) {
	real := knownMembers(3)
	later := []Member{member(4, "healthy"), member(5, "healthy"), member(6, "healthy")}
	oneHost := []Member{member(7, "healthy"), member(8, "healthy")}
	oneHost[1].ClientURLs = []string{"http://10.0.0.7:12379"}
	unstarted := append(knownMembers(3), member(9, "healthy"))
	for i := range 3 {
		unstarted[i].ClientURLs = nil
	}

	late, lateByOther := knownMembers(3), knownMembers(3)
	for i, list := range [][]Member{late, lateByOther} {
		list[2].Name, list[2].ClientURLs = fmt.Sprint(i), nil
	}

	for name, c := range map[string]struct {
		said     []MemberList
		known    []Member
		believed []Member // nil if no list is trusted
		disputed bool
	}{
		"a quorum": {said: []MemberList{says(1, real), says(2, real)}, believed: real},
		"a quorum that has several names for one that never published its": {said: []MemberList{says(1, late), says(2, lateByOther)}, believed: real},
		"one of three":                                    {said: []MemberList{says(1, real)}},
		"one of three, over TLS":                          {said: []MemberList{says(1, real, overTLS)}, believed: real},
		"one, and a peer port":                            {said: []MemberList{says(1, real), says(2, real, atPeerPort(2))}, believed: real},
		"peer ports alone":                                {said: []MemberList{says(1, real, atPeerPort(1)), says(2, real, atPeerPort(2))}},
		"one at both its ports":                           {said: []MemberList{says(1, real), says(1, real, atPeerPort(1))}},
		"one, and a peer port whose member has no quorum": {said: []MemberList{says(1, real), says(2, real, atPeerPort(2)), says(2, real, func(t *MemberList) { t.Alone = true })}},
		"one, and a stranger's peer port":                 {said: []MemberList{says(1, real), says(2, real, atPeerPort(9))}},
		"one twice":                                       {said: []MemberList{says(1, real), says(1, real, from("http://10.0.0.1:2389"), byAddress)}},
		"two terms":                                       {said: []MemberList{says(1, real), says(2, real, inTerm(3))}},
		"two leaders":                                     {said: []MemberList{says(1, real), says(2, real, leading(initialMemberID(2)))}},
		"two lists":                                       {said: []MemberList{says(1, real), says(2, knownMembers(2))}},
		"another's name":                                  {said: []MemberList{says(1, real), says(2, real, from(liarURL))}},
		"none with a quorum":                              {said: []MemberList{says(1, real, givenWithoutQuorum), says(2, real, givenWithoutQuorum)}},
		"one of three is behind":                          {said: []MemberList{says(1, real), says(2, real), says(3, real, inTerm(1))}, believed: real},
		"one of three is cut off":                         {said: []MemberList{says(1, real), says(2, real), says(3, knownMembers(4), givenWithoutQuorum)}, believed: real},
		"behind, all on one host":                         {said: []MemberList{says(7, oneHost), says(8, oneHost, from("http://10.0.0.7:12379")), says(7, oneHost, inTerm(1), from("http://10.0.0.7:2389"), byAddress)}, believed: oneHost},
		"without a quorum, as another":                    {said: []MemberList{says(1, onlyHost(1)), says(2, real, givenWithoutQuorum, from(liarURL))}, believed: onlyHost(1)},
		"at the port guessed":                             {said: []MemberList{says(1, real), says(2, real, from("http://10.0.0.2:2389"), guessedFor(hostURL(2)))}, believed: real},
		"at a port guessed of none":                       {said: []MemberList{says(1, real), says(2, real, from(liarURL), guessedFor(hostURL(9)))}},
		"at the admin's address":                          {said: []MemberList{says(1, real), says(2, real, from("http://lb:2379"), byAddress)}, believed: real},
		"in another spelling":                             {said: []MemberList{says(1, real), says(2, real, from("HTTP://10.0.0.2:2379"))}, believed: real},

		"a liar alone":                                                        {said: []MemberList{says(9, onlyHost(9))}, believed: onlyHost(9)},
		"a liar with a huge term":                                             {said: []MemberList{says(1, real), says(2, real), says(9, onlyHost(9), inTerm(1<<60))}, believed: real},
		"a liar with the real list":                                           {said: []MemberList{says(1, real), says(9, real, as(initialMemberID(2)), from(liarURL))}},
		"a liar that calls others unstarted":                                  {said: []MemberList{says(1, real), says(2, real), says(9, unstarted)}, believed: real},
		"a liar among too few":                                                {said: []MemberList{says(1, real), says(9, append(real[:3:3], member(9, "healthy")))}},
		"a liar, and one of three":                                            {said: []MemberList{says(1, real), says(9, onlyHost(9))}, disputed: true},
		"a liar, and one without a quorum":                                    {said: []MemberList{says(1, real, givenWithoutQuorum, leading(0)), says(9, onlyHost(9))}, disputed: true},
		"a liar without a quorum":                                             {said: []MemberList{says(1, real), says(2, real), says(9, onlyHost(9), givenWithoutQuorum)}, believed: real},
		"a liar at a founder's address":                                       {said: []MemberList{says(1, real), says(2, real), says(3, onlyHost(3))}, believed: real},
		"a liar at two ports of one host":                                     {said: []MemberList{says(1, real), says(2, real), says(7, oneHost), says(8, oneHost, from("http://10.0.0.7:12379"))}, believed: real},
		"a liar beside all that came later":                                   {said: []MemberList{says(4, later), says(5, later), says(9, onlyHost(9))}, believed: later},
		"a liar at a founder's, all came later":                               {said: []MemberList{says(4, later), says(5, later), says(3, onlyHost(3))}, disputed: true},
		"the same, and our data knows those":                                  {said: []MemberList{says(4, later), says(5, later), says(3, onlyHost(3))}, known: later, believed: later},
		"the same, and the admin named one":                                   {said: []MemberList{says(4, later, byAddress), says(5, later), says(3, onlyHost(3))}, believed: later},
		"the same, and a second address":                                      {said: []MemberList{says(4, later), says(5, later), says(3, pairOf(3, 9)), says(9, pairOf(3, 9))}, disputed: true},
		"a founder's and a second address, founders answer":                   {said: []MemberList{says(1, real), says(2, real), says(3, pairOf(3, 9)), says(9, pairOf(3, 9))}, believed: real},
		"one founder and one that came later, and a liar at a founder's":      {said: []MemberList{says(1, pairOf(1, 4)), says(4, pairOf(1, 4)), says(3, onlyHost(3))}, believed: pairOf(1, 4)},
		"the same, over TLS":                                                  {said: []MemberList{says(4, later, overTLS), says(5, later), says(3, onlyHost(3))}, believed: later},
		"one founder is left, and a liar":                                     {said: []MemberList{says(1, onlyHost(1)), says(9, onlyHost(9))}, disputed: true},
		"one is left, and a liar that has two names for its address":          {said: []MemberList{says(4, onlyHost(4)), says(8, pairOf(8, 9), ledTo("10.6.6.6")), says(9, pairOf(8, 9), ledTo("10.6.6.6"))}, disputed: true},
		"one is left, and a liar with a name that leads to another host next": {said: []MemberList{says(4, onlyHost(4)), says(8, pairOf(8, 9), ledTo("10.6.6.6")), says(9, pairOf(8, 9), ledTo(SeveralIPs))}, disputed: true},
		"one is left, and a liar that has two addresses":                      {said: []MemberList{says(4, onlyHost(4)), says(8, pairOf(8, 9), ledTo("10.6.6.6")), says(9, pairOf(8, 9), ledTo("10.6.6.7"))}, believed: pairOf(8, 9)},
		"the same, and our data knows that one":                               {said: []MemberList{says(1, onlyHost(1)), says(9, onlyHost(9))}, known: knownMembers(1), believed: onlyHost(1)},
		"the same, and the admin named that one":                              {said: []MemberList{says(1, onlyHost(1), byAddress), says(9, onlyHost(9))}, believed: onlyHost(1)},
		"one that came later, a liar at a founder's":                          {said: []MemberList{says(4, onlyHost(4)), says(3, onlyHost(3))}, disputed: true},
		"recovered alone, and one left behind runs, over TLS":                 {said: []MemberList{says(1, onlyHost(1), overTLS, barring(2, 3)), says(2, real, overTLS, givenWithoutQuorum)}, believed: onlyHost(1)},
		"the same, without TLS":                                               {said: []MemberList{says(1, onlyHost(1), barring(2, 3)), says(2, real, givenWithoutQuorum)}, disputed: true},
		"one that came later is left, and a liar":                             {said: []MemberList{says(4, onlyHost(4)), says(9, onlyHost(9))}, disputed: true},
	} {
		t.Run(name, func(t *testing.T) {
			slices.Reverse(c.said) // the order of the answers must not matter
			accepted, disputes := AcceptLists(c.said, c.known, disco(founder(1), founder(2), founder(3)))
			switch {
			case len(disputes) > 0 != c.disputed:
				t.Errorf("disputes: %+v", disputes)
			case c.believed == nil && len(accepted) > 0:
				t.Errorf("trusted: %+v", accepted)
			case c.believed != nil && (len(accepted) != 1 || !slices.Equal(ids(accepted[0].Members), ids(c.believed))):
				t.Errorf("trusted: %+v", accepted)
			}
		})
	}
}

func ids(list []Member) []ID { return Cluster{Members: list}.ids() }

// Every step that moves data or changes a cluster names its witnesses.
func TestWord(t *testing.T) {
	for _, c := range startCases(t) {
		plan := Decide(c.policy, c.obs)
		joins := plan.Step == StepEmit && plan.Config.InitialClusterState == StateExisting && len(plan.Config.InitialCluster) > 0
		hasNoCluster := c.obs.Disk.Removed || c.obs.Disk.Unformed
		if (plan.Step.Lasting() || joins) && len(plan.Witnesses) == 0 && !hasNoCluster {
			t.Errorf("%s: %s %s has no witnesses", c.name, plan.Step, plan.Reason)
		}
	}
}

func TestOurLease(t *testing.T) {
	if !OurLease(LockTime) || OurLease(9e9*1e9) || OurLease(2*LockTime+1) {
		t.Error("OurLease must accept LockTime, and reject anything over twice as long")
	}
}

func TestCanonical(t *testing.T) {
	for a, b := range map[string]string{
		"http://[::1]:2380":           "http://[0:0:0:0:0:0:0:1]:2380",
		"http://[::ffff:10.0.0.1]:80": "http://10.0.0.1:80",
		"http://A.example:2380":       "http://a.example.:2380",
	} {
		if !sameURL(a, b) {
			t.Errorf("%s and %s are one address", a, b)
		}
	}
	if sameURL("http://10.0.0.1:2380", "https://10.0.0.1:2380") || sameURL("http://a:1", "http://a:2") {
		t.Error("another scheme or port is another address")
	}
}

// Without a quorum, status shows the view of an initial member, and not that of a host that registered later.
func TestStatusOfStrangers(t *testing.T) {
	stranger := View{From: liarURL, ClusterID: clusterID, Claims: true, Members: onlyHost(9)}
	elsewhere := View{From: liarURL, ClusterID: 7, Members: onlyHost(9)}
	founding := View{From: clientURL(2), ClusterID: clusterID, Members: knownMembers(3)}
	for name, views := range map[string][]View{"the same cluster": {stranger, founding}, "another cluster": {elsewhere, founding}} {
		s, ok := StatusOf(host(4), with(observed(), func(o *Observation) { o.Views = views }))
		if !ok || s.Quorum || s.Cluster.From != founding.From {
			t.Errorf("%s: %v %+v", name, ok, s)
		}
	}
}
