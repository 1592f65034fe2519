package membership

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestLeaveWithCopiedSettings runs commands with the name and the peer URL of a member, and an empty data directory.
// leave acts for that member only on its own machine, where its name leads to 127.0.1.1, at which etcd does not listen.
// The commands that neither remove nor stop it work on any machine.
func TestLeaveWithCopiedSettings(t *testing.T) {
	s, _ := scenario.NewWithUntidyNetwork(t)
	hosts := scenario.UseDNSNames(s.Lab.Hosts(3, "3.6"))
	s.ListFlags = []string{scenario.EndpointsFlag(hosts)}
	for _, h := range hosts {
		args := slices.Concat(h.MachineFlags(), h.IdentityFlags())
		h.Launch([]string{"NO_PROXY=*"}, append(args, "--initial-cluster="+cluster.InitialCluster(hosts...))...)
	}
	s.Lab.WaitHealthy(3, hosts...)
	member, stranger := hosts[2], s.Lab.Host("3.6")

	asMember := func(on *cluster.Host, args ...string) cluster.Result {
		copied := []string{
			"--name=" + member.Name, "--initial-advertise-peer-urls=" + member.AdvertisedURL(),
			"--data-dir=" + filepath.Join(on.Dir(), "empty"),
		}
		return on.ElasticBare(slices.Concat(args, copied, s.Flags(on))...).Wait()
	}

	s.WantSameMembers(hosts[0], func() { s.WantExit(asMember(stranger, "leave"), 78, "leave-unclear") })
	s.WantTexts(asMember(stranger, "status", "-o=json"), 0, `"self": true`)
	s.WantExit(asMember(stranger, "hold"), 0, "hold-done")
	s.WantTexts(asMember(member, "status", "-o=json"), 0, `"purpose": "stop"`)
	s.WantExit(asMember(stranger, "hold", "--release"), 0, "hold-done")
	s.WantTexts(asMember(stranger, "status", "--can-stop"), 0)

	s.WantExit(asMember(member, "hold"), 0, "hold-done")
	s.WantTexts(asMember(stranger, "evict", "--dead"), 0)
	s.WantTexts(asMember(member, "status", "-o=json"), 0, `"purpose": "stop"`)

	s.WantExit(asMember(member, "leave"), 0, "leave-done")
	s.Lab.WaitHealthy(2, hosts[:2]...)
}
