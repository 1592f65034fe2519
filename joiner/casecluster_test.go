package joiner

import (
	"slices"
	"strings"

	"github.com/cockroachdb/datadriven"
)

// readCluster reads a cluster with a quorum. Settings for all members are applied before those for a single member.
func (s *scene) readCluster(a args) {
	c := cluster("")
	hosts, others := a.hosts()
	c.Members = s.members(hosts)
	for _, arg := range others {
		if arg.Key == "etcd" {
			s.runs(&c, s.value(arg))
		}
	}

	for _, arg := range others {
		switch arg.String() {
		case "no-proof":
			noProof(&c)
		case "adds-while-down":
			addsWhileDown(&c)
		default:
			if arg.Key != "etcd" {
				s.set(&c, arg)
			}
		}
	}

	s.details(hosts, c.Members)
	if c.Leader == 0 {
		c.Leader = follower(c.Members)
	}

	c.Witnesses = witnessesAmong(c.Members)
	s.obs.Clusters = append(s.obs.Clusters, c)
}

// members reads the states of n1=healthy n2=(dead learner).
func (s *scene) members(hosts args) []Member {
	var list []Member
	for _, h := range hosts {
		state, _, _ := strings.Cut(s.value(h), " ")
		list = append(list, member(s.number(h.Key), state))
	}
	return list
}

// details reads the properties of members other than their states.
func (s *scene) details(hosts args, list []Member) {
	for i, h := range hosts {
		m := &list[i]
		_, more := s.parse(strings.Join(h.Vals, ","))
		for _, arg := range more {
			_, ofHealth := field(&m.Health, arg.Key)
			_, ofDetails := field(&m.Details, arg.Key)
			switch {
			case arg.Key == "etcd":
				s.set(&m.Details, datadriven.CmdArg{Key: "version", Vals: arg.Vals})
				m.Version = m.release().Version
			case ofHealth:
				s.set(&m.Health, arg)
			case ofDetails && arg.Key != "version":
				s.set(&m.Details, arg)
			default:
				s.set(m, arg)
			}
		}
	}
}

// runs sets the etcd version of all members. Only members that answer report a patch level.
func (s *scene) runs(c *Cluster, etcd string) {
	if _, err := ParseRelease(etcd); err == nil {
		running(etcd)(c)
		return
	}
	s.set(c, datadriven.CmdArg{Key: "version", Vals: []string{etcd}})
	version(c.Version.Major, c.Version.Minor)(c)
}

// last returns the cluster that the current line refers to.
func (s *scene) last() *Cluster {
	if len(s.obs.Clusters) == 0 {
		s.fail("which cluster?")
	}
	return &s.obs.Clusters[len(s.obs.Clusters)-1]
}

// readWitness reads the witnesses of the last cluster's member list. By default, they are the members that have a
// quorum.
func (s *scene) readWitness(a args) {
	n, others := s.first(a)
	w := witness(n)
	s.set(&w, others...)
	c := s.last()
	if s.vouched != len(s.obs.Clusters) {
		s.vouched, c.Witnesses = len(s.obs.Clusters), nil
	}
	c.Witnesses = append(c.Witnesses, w)
}

func witness(n int) Witness { return Witness{URL: clientURL(n), Member: initialMemberID(n)} }

// readDisconnected reads which members the etcd of each host is not connected to, as in n1=(n2, n3) n4=none.
func (s *scene) readDisconnected(a args) {
	c := s.last()
	for _, arg := range a {
		connected := map[ID]bool{}
		for _, m := range c.Members {
			connected[m.ID] = !slices.Contains(arg.Vals, m.Name)
		}
		i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Name == arg.Key })
		c.Members[i].Connections = connected
	}
}

func (s *scene) readDenied(a args) {
	s.last().Denied = &Barred{}
	s.set(s.last().Denied, a...)
}

// readLock reads the membership lock of a host, or why the lock cannot be read.
func (s *scene) readLock(a args) {
	c := s.last()
	c.Lock = &Lock{}
	hosts, others := a.hosts()
	for _, h := range hosts {
		intent(s.number(h.Key))(c)
	}
	s.set(c.Lock, others...)
}

// readHeld reads the record of a restart lock.
func (s *scene) readHeld(a args) {
	n, others := s.first(a)
	s.last().RestartLock = &Lock{Name: hostName(n), PeerURLs: []string{hostURL(n)}, Purpose: ToStop, Member: initialMemberID(n), Revision: 9}
	s.set(s.last().RestartLock, others...)
}

// readBegun reads a join record. By default, the join restores the number of members that it found.
func (s *scene) readBegun(a args) {
	n, others := s.first(a)
	begun(n)(s.last())
	record := s.last().PendingJoin
	s.set(record, others...)
	if record.Size == 0 {
		record.Size = len(record.Of)
	}
}

// readAnswer reads the member list that a single member reports.
func (s *scene) readAnswer(a args) {
	n, a := s.first(a)
	hosts, others := a.hosts()
	v := View{From: hostURL(n), ClusterID: clusterID, Members: s.members(hosts)}
	for _, arg := range others {
		if arg.Key == "etcd" {
			s.runs(&Cluster{Members: v.Members}, s.value(arg))
		} else {
			s.set(&v, arg)
		}
	}
	s.details(hosts, v.Members)
	s.obs.Views = append(s.obs.Views, v)
}

func (s *scene) readDispute(a args) {
	one, a := s.first(a)
	other, a := s.first(a)
	d := Dispute{Cluster: clusterID, One: witness(one), Other: witness(other)}
	s.set(&d, a...)
	s.obs.Disputes = append(s.obs.Disputes, d)
}

// readRecovered reads a recovery marker, as reported by the member named in as=. By default, the data of n1 was
// used, and n2 and n3 were left behind.
func (s *scene) readRecovered(a args) {
	n, others := s.first(a)
	r := Recovery{From: witness(n), Plan: "3f2a91c0", Member: initialMemberID(1), Barred: []ID{initialMemberID(2), initialMemberID(3)}}
	for _, arg := range others {
		_, ofMark := field(&r.RecoveryMarker, arg.Key)
		_, ofRecovery := field(&r, arg.Key)
		switch {
		case ofRecovery:
			s.set(&r, arg)
		case arg.Key == "as":
			s.set(&r.From, datadriven.CmdArg{Key: "member", Vals: arg.Vals})
		case ofMark:
			s.set(&r.RecoveryMarker, arg)
		default:
			s.set(&r.From, arg)
		}
	}

	s.obs.Recoveries = append(s.obs.Recoveries, r)
}

// denials are the errors that clients get from a member that denies access.
var denials = map[Reason]string{
	TLSFailed:    "TLS failure: tls: failed to verify certificate: x509: certificate signed by unknown authority",
	AuthRequired: "member 38d5da3448dc6ba4 answers, but the cluster has auth on, and no user is given",
	AuthFailed:   `member 38d5da3448dc6ba4 answers, but user "root" is unknown or its password is wrong`,
}

// readFailure reads why a client port did not answer. The port is the one guessed for a host or, with of=, the one
// in a member list.
func (s *scene) readFailure(a args) {
	f := Failure{Error: "no"}
	hosts, others := a.hosts()
	for _, h := range hosts {
		f.URL, f.For = clientURL(s.number(h.Key)), hostURL(s.number(h.Key))
	}

	for _, arg := range others {
		if why, denied := denials[Reason(arg.Key)]; denied {
			f.Denied, f.Error = Reason(arg.Key), why
			continue
		}
		if arg.Key == "of" {
			f.For = ""
		}
		s.set(&f, arg)
	}

	s.obs.Failures = append(s.obs.Failures, f)
}

// readSighting reads what runs at the peer port of an old member, or at the address in url=.
func (s *scene) readSighting(a args) {
	n, others := s.first(a)
	seen := Sighting{URL: hostURL(n), For: []string{hostURL(n)}}
	for _, arg := range others {
		switch why, denied := denials[Reason(arg.Key)]; {
		case denied:
			seen.Denied, seen.Error = Reason(arg.Key), why
		case arg.Key == "lists":
			seen.Members = s.known(arg.Vals)
		case arg.Key == "awaits": // an initial member that has never run
			awaited := &seen.Members[s.number(s.value(arg))-1]
			awaited.Name, awaited.ClientURLs = s.value(arg), nil
		default:
			s.set(&seen, arg)
		}
	}

	s.obs.Sightings = append(s.obs.Sightings, seen)
}

// readSnapshot reads the members and the other properties of the snapshot to restore.
func (s *scene) readSnapshot(a args) {
	hosts, others := a.hosts()
	for _, h := range hosts {
		m := knownMembers(9)[s.number(h.Key)-1]
		if len(h.Vals) > 0 {
			m.ClientURLs = h.Vals
		}
		s.policy.Former = append(s.policy.Former, m)
	}

	s.policy.Restore = aSnapshot()
	for _, arg := range others {
		if arg.Key == "peer-urls" {
			s.set(&s.policy.Former[0], arg)
		} else {
			s.set(s.policy.Restore, arg)
		}
	}
}

func aSnapshot() *Restoring {
	return &Restoring{File: "backup.db", Version: Version{Major: 3, Minor: 6}, Members: 5, Token: "restored-1"}
}
