package firstaid

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// way is one way to break a cluster.
type way struct {
	name     string
	isSingle bool // the cluster has one member, and not three
	needsTLS bool
	// cause returns the host on which the operator begins.
	cause  func(s *site) *machine.Machine
	shows  string   // words that status and doctor print there
	codes  []string // of their findings, the leading one first
	deeds  []deed
	adopts bool // the operator accepts the offer to adopt
}

// deed is what a person does for a sentence of a step, before its commands run. A step that begins with "If" or
// "Only if" is taken only if it has a deed. The test fails if no step asks for a deed.
type deed struct {
	says string        // words of the sentence
	do   func(s *site) // may be nil
	// mayCure means that the trouble can be over without any command.
	mayCure bool
}

var ways = []way{
	{name: "stopped", cause: stopMember, shows: "m3"},
	{name: "nospace", cause: fillDatabase, shows: "NOSPACE"},
	{
		name: "expired", needsTLS: true, cause: expireCertificates, shows: "expired",
		deeds: []deed{{says: "with your CA", do: renewCertificates}},
	},
	{name: "wiped", cause: wipeMember, shows: "m3", adopts: true},
	{
		name: "two-lost", cause: loseTwoHosts, shows: "No quorum", adopts: true,
		deeds: []deed{{says: "they are lost for good"}},
	},
	{name: "unstarted-voter", cause: addVoter, shows: "10.99.0.9"},
	{
		name: "unstarted-second-voter", isSingle: true, cause: addVoter, shows: "No quorum",
		deeds: []deed{{says: "added by mistake"}},
	},
	{name: "damaged", cause: damageDatabase, shows: "damaged"},
	{name: "foreign", cause: bootstrapAlone, shows: "another cluster"},
	{name: "two-wiped", cause: wipeTwoBesideStopped, shows: "no data", deeds: []deed{{says: "have lost their data"}}},
	{name: "two-restarting", cause: wipeTwoThatRestart, shows: "No quorum", deeds: []deed{{says: "have lost their data"}}},
}

func stopMember(s *site) *machine.Machine {
	stop(s.members[2])
	return s.members[0]
}

func wipeMember(s *site) *machine.Machine {
	s.wipe(s.members[2])
	s.failToStart(s.members[2])
	return s.members[0]
}

func damageDatabase(s *site) *machine.Machine {
	m := s.members[2]
	stop(m)
	m.Shell("yes | head -c 65536 >" + s.dataDir + "/member/snap/db")
	s.failToStart(m)
	return m
}

// addVoter adds a voter whose host does not exist. A single member loses its quorum by that.
func addVoter(s *site) *machine.Machine {
	absent := &machine.Machine{Addr: "10.99.0.9"}
	s.retry(s.members[0], "another voter", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberAdd(ctx, []string{s.url(absent, 2380)})
		if errors.Is(err, rpctypes.ErrPeerURLExist) { // an earlier attempt has added it
			return nil
		}
		return err
	})
	return s.members[0]
}

// loseTwoHosts turns off two hosts, whose etcd starts at boot. The third has also lost its data.
func loseTwoHosts(s *site) *machine.Machine {
	s.wipe(s.members[2])
	s.members[1].Vanish()
	s.members[2].Vanish()
	return s.members[0]
}

// wipeTwoBesideStopped leaves two hosts that would bootstrap a second cluster if etcd were simply started there.
func wipeTwoBesideStopped(s *site) *machine.Machine {
	stop(s.members[0])
	s.wipe(s.members[1])
	s.wipe(s.members[2])
	return s.members[2]
}

// wipeTwoThatRestart leaves two hosts that bootstrap an empty cluster as soon as the first member stops.
func wipeTwoThatRestart(s *site) *machine.Machine {
	for _, m := range s.members[1:] {
		s.wipe(m)
	}
	for _, m := range s.members[1:] {
		keepRestarting(m, "500ms")
	}
	return s.members[0]
}

// fillDatabase fills the database with the old revisions of one key.
func fillDatabase(s *site) *machine.Machine {
	value := strings.Repeat("x", 500_000)
	s.retry(s.members[0], "the alarm NOSPACE", func(ctx context.Context, c *clientv3.Client) (err error) {
		for err == nil {
			_, err = c.Put(ctx, "/large", value)
		}
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return nil
		}
		return err
	})
	return s.members[0]
}

// bootstrapAlone gives a host the data of another cluster, as when a reinstalled host starts etcd before it has its
// configuration.
func bootstrapAlone(s *site) *machine.Machine {
	m := s.members[2]
	s.wipe(m)
	s.configure(m, []*machine.Machine{m}, s.validCerts(m))
	m.Run("systemctl", "start", "etcd.service")
	s.foreignID = s.write(m)

	s.configure(m, s.members, s.validCerts(m))
	m.Run("systemctl", "restart", "etcd.service")
	systemd.WaitActive(m)
	return s.members[0]
}

// expireCertificates also restarts one member. The others keep their connection, and so the quorum.
func expireCertificates(s *site) *machine.Machine {
	for _, m := range s.members {
		s.configure(m, s.members, s.expiredCerts(m))
	}
	s.members[2].Run("systemctl", "restart", "--no-block", "etcd.service")
	return s.members[0]
}

func renewCertificates(s *site) {
	for _, m := range s.members {
		s.configure(m, s.members, s.validCerts(m))
	}
}
