package recovery

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRestoreWithoutEtcdutl restores with the built-in etcdutl, which is newer than most of these servers. Each serves
// the data, sends it to a second member, and starts on it again.
func TestRestoreWithoutEtcdutl(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			d := newDrillHost(t, version)
			d.etcdutl = ""
			d.Lab.Env = append(d.Lab.Env, "PATH=/nowhere")
			first := d.member
			file := d.save()
			keys := d.countKeys()
			first.Put("/app/city", "too late")
			seen := first.Revision()

			if got := d.result(d.check("--restore", "-o=json", file).Wait()).Keys; got != keys {
				t.Errorf("keys in a drill = %d, want %d", got, keys)
			}

			first.Kill()
			d.WantExit(d.Command("restore", first, "--yes", file).Wait(), 0, "restore-done")
			d.Boot(scenario.ResumeReasons, first)
			d.Lab.WaitHealthy(1, first)
			restored(d.Scenario, first, 0, seen)

			second := d.Lab.Hosts(1, version)[0]
			join := []string{"-discovery=", "-endpoints=" + first.ClientURL(), "-cluster-size=2"}
			d.Boot("join-listed", second, join...)
			d.WantPromoted(d.Promote(second, join...))
			d.Lab.WaitHealthy(2, first, second)

			first.Kill()
			d.Boot(scenario.ResumeReasons, first)
			d.Lab.WaitHealthy(2, first, second)
			d.Lab.WaitSame(first, second)
			if city := second.Get("/app/city"); city != "Heidelberg" {
				t.Errorf("value on the second member = %q, want that of the snapshot", city)
			}
		})
	}
}
