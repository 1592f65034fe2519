package gallery

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

const status = "elastic-etcd status"

func TestGalleryMembers(t *testing.T) { show(t, etcdStopped) }

var etcdStopped = trouble{
	name: "etcd-stopped",
	cause: func(s *site) *machine.Machine {
		s.Hosts[0].Run("systemctl", "stop", "etcd.service")
		s.writeOn(s.Hosts[1]) // so that the member is certain to be behind
		return s.Hosts[0]
	},
	command: status,
}
