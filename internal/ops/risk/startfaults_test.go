package risk

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestStartFaultsWithoutQuorum(t *testing.T) {
	one, three := make([]joiner.Member, 1), make([]joiner.Member, 3)
	const restore = "elastic-etcd restore --yes"
	for name, c := range map[string]struct {
		disk  joiner.Disk
		cause string
		steps []string
	}{
		"a mistake on a single member": {joiner.Disk{State: joiner.DiskData, Members: one},
			"A setting", []string{"edit a.conf:8", "daemon-reload", "start it"}},
		"a mistake on one of three": {joiner.Disk{State: joiner.DiskData, Members: three},
			"A setting", []string{"edit a.conf:8", "daemon-reload", "on other hosts", "start it"}},
		"etcd runs": {joiner.Disk{State: joiner.DiskDamaged, Running: true}, "Outage", []string{"start it"}},
		"not mounted": {joiner.Disk{Unmounted: &joiner.Unmounted{Point: "/data", HasUnit: true}},
			"This host's etcd cannot start", []string{"mount /data", "--no-block", "no quorum", "disk is lost"}},
		"damage on a single member": {joiner.Disk{State: joiner.DiskDamaged, Members: one},
			"The data", []string{restore}},
		"damage on one of three": {joiner.Disk{State: joiner.DiskDamaged},
			"The data", []string{"start the other hosts", "recover", restore}},
	} {
		t.Run(name, func(t *testing.T) {
			s := settings.Settings{HistoryDir: t.TempDir()}
			s.Policy = joiner.Policy{Unit: "etcd.service", DataDir: t.TempDir(), Size: 1} // outdated
			s.Backup.Dir = t.TempDir()
			err := exit.NotNow(errors.New("no quorum")).WithHintf("a hint").
				WithForm(advice.Form{Cause: "Outage", Steps: advice.Texts("start it")})

			own := ReadOwnHost(s, conffile.ReadHost(t.TempDir()))
			own.peers.Members = make([]string, cmp.Or(len(c.disk.Members), 3))
			f := Facts{Unit: s.Policy.Unit, Disk: c.disk, NoStatus: err}
			f.Faults = own.StartFaults(t.Context(), joiner.Observation{Disk: c.disk}, false, []Mistake{{Place: "a.conf:8"}})

			r := Find(f)[0]
			if r.Code != NoQuorum || !strings.HasPrefix(r.Cause.String(), c.cause) || len(r.Remedy) != len(c.steps) {
				t.Fatalf("the finding is %+v, want the cause %q and the steps %q", r, c.cause, c.steps)
			}
			for i, step := range advice.Strings(r.Remedy) {
				if !strings.Contains(strings.ToLower(step), c.steps[i]) || strings.Contains(step, "elastic-etcd repair") {
					t.Errorf("step %d is %q, want %q in it, and no repair", i+1, step, c.steps[i])
				}
			}
		})
	}
}
