package gallery

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// TestGalleryDeadHost has a cluster of its own, because doctor would also report the earlier troubles.
func TestGalleryDeadHost(t *testing.T) { show(t, deadHost) }

func TestGalleryQuorum(t *testing.T) { show(t, noQuorum, majorityLost) }

var deadHost = trouble{
	name: "dead-host",
	cause: func(s *site) *machine.Machine {
		s.lose(s.Hosts[2])
		s.writeOn(s.Hosts[1])
		s.Maintain()
		return s.Hosts[0]
	},
	command: "elastic-etcd doctor",
	isLong:  true,
	shows:   "10.0.0.3 is down",
	// doctor rightly reports each stall of a busy machine.
	varies: regexp.MustCompile(`(?s)now: \d.*?\n|(No|\d+) etcd outage.*?\n\n|--hosts \S+\n\n.*\n`),
	deeds:  []deed{{says: "lost for good", do: (*site).addHost}},
}

var noQuorum = trouble{
	name: "no-quorum",
	cause: func(s *site) *machine.Machine {
		s.Hosts[1].Vanish()
		s.Hosts[2].Vanish()
		return s.Hosts[0]
	},
	command: status,
	varies:  backupRows,
	shows:   "No quorum",
	deeds:   []deed{{says: "Start 10.0.0.2", do: (*site).startHosts}},
}

var majorityLost = trouble{
	name: "majority-lost",
	cause: func(s *site) *machine.Machine {
		s.lose(s.Hosts[1:]...)
		return s.Hosts[0]
	},
	command: "elastic-etcd recover --lost=10.0.0.2,10.0.0.3",
	isOnce:  true,
	deeds: []deed{{says: "For each lost one, copy /etc/elastic-etcd/secret", do: func(s *site) {
		s.addHost()
		s.addHost()
	}}},
}
