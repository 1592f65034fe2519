package bench

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkSetupNew times setup --new with default settings on the last of three hosts, while the others wait for it.
func BenchmarkSetupNew(b *testing.B) {
	const promised = 10 * time.Second
	var total rounds
	for b.Loop() {
		hosts, setup := installHosts(b, machine.New(b, "/"), scenario.BenchmarkVersion, 3)
		for _, m := range hosts[:2] {
			m.Shell(setup + " --no-block")
			m.WaitFor("the wait for proofs", "etcd.service", func() error {
				_, err := m.Try("sh", "-c", "systemctl show --property=StatusText etcd | grep founders-unproven")
				return err
			})
		}

		total.tool = append(total.tool, timed(func() { hosts[2].Shell(setup) }))
		total.bare = append(total.bare, promised)

		waitTolerant(hosts[2])
		for _, m := range hosts {
			m.PowerOff()
		}
	}

	total.report(b, "from the last `setup --new` of three to a cluster that serves", "10 s")
}
