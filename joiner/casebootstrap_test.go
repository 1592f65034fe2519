package joiner

import (
	"fmt"
	"slices"
)

func seedOf(n int) string { return fmt.Sprintf("seed of n%d", n) }

// emptyProof returns the proof of host n for the list of an observation.
func emptyProof(o Observation, n int) EmptyHost {
	list, _ := o.Discovery.bootstrappedID()
	return EmptyHost{List: list, Member: hostID([]string{hostURL(n)}), Seed: seedOf(n)}
}

// generatedToken returns the token that the listed hosts n1 to nN get from their usual seeds.
func generatedToken(o Observation) string {
	o.Seed, o.EmptyHosts = seedOf(1), nil
	for n := 2; n <= o.Discovery.Size; n++ {
		o.EmptyHosts = append(o.EmptyHosts, emptyProof(o, n))
	}
	list, _ := initialMembersOf(o.Discovery)
	return bootstrapping{p: host(1), o: o, list: list}.tokenOfSeeds()
}

// recordOf returns the unused bootstrap record of host n, with its latest token at the end.
func recordOf(n int, tokens ...string) *BootstrapRecord {
	latest := tokens[len(tokens)-1]
	return &BootstrapRecord{Token: latest, MemberID: InitialMemberID([]string{hostURL(n)}, latest), EarlierTokens: tokens[:len(tokens)-1]}
}

// underToken gives initial members the IDs that follow from a token, and returns the ID of their cluster.
func underToken(members []Member, token string) ID {
	for i, m := range members {
		members[i].ID = InitialMemberID(m.PeerURLs, token)
	}
	return InitialClusterID(Cluster{Members: members}.ids())
}

// readEmpty reads the hosts that prove to have no data.
func (s *scene) readEmpty(a args) {
	hosts, others := a.hosts()
	for _, h := range hosts {
		proved := emptyProof(s.obs, s.number(h.Key))
		s.set(&proved, others...)
		s.obs.EmptyHosts = append(s.obs.EmptyHosts, proved)
	}
}

// readGenerated says who has the token that follows from the usual seeds. It changes what the lines above have read.
func (s *scene) readGenerated(a args) {
	token, o := generatedToken(s.obs), &s.obs
	hosts, others := a.hosts()
	for _, h := range hosts {
		n := s.number(h.Key)
		if n == s.host {
			o.Disk.Record = recordOf(n, token)
		} else if i := slices.IndexFunc(o.EmptyHosts, func(e EmptyHost) bool { return e.Seed == seedOf(n) }); i >= 0 {
			o.EmptyHosts[i].Tokens = []string{token}
		}
	}

	for _, arg := range others {
		switch arg.Key {
		case "superseded":
			o.Disk.Record = recordOf(s.host, token, token+"0")
		case "fresh-start":
			o.Disk.Record.FreshStart = true
		case "data":
			o.Disk.ClusterID, o.Disk.MemberID = underToken(knownMembers(o.Discovery.Size), token), o.Disk.Record.MemberID
			o.Disk.Record.Spent = true
			underToken(o.Disk.Members, token)
		case "running":
			for i, v := range o.Views {
				o.Views[i].ClusterID = underToken(v.Members, token)
			}
			for i, c := range o.Clusters {
				o.Clusters[i].ID = underToken(c.Members, token)
				o.Clusters[i].Leader = c.Members[0].ID
			}
		default:
			s.fail("there is no argument " + arg.Key)
		}
	}
}

// settleList does what the settings and the scanner do with a list that may bootstrap.
func (s *scene) settleList() {
	d := s.obs.Discovery
	if !d.Listed() {
		return
	}

	s.policy.WhenEmpty = true
	s.obs.Seed = seedOf(s.host)
	s.obs.Hints = append(s.obs.Hints, Hint{Source: d.Source, PeerURLs: d.peerURLs(), Spelled: d.Kind == KindStatic})
	if !s.policy.UsesInitialMembers(s.obs.Disk) {
		s.obs.Discovery = Discovery{}
	}
	s.obs = s.obs.WithOneList(s.policy)
}
