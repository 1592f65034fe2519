package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// StartFaults are the causes for which a start of this host's etcd would fail again.
type StartFaults struct {
	Unmounted *joiner.Unmounted
	FullDisk  string // see HostSetup
	IsDamaged bool
	Member    joiner.ID // of the damaged data, or zero
	Mistakes  []Mistake
}

// Any reports whether there is a fault.
func (f StartFaults) Any() bool { return len(f.describe().causes) > 0 }

// LacksData reports whether this host's data is missing or unusable.
func (f StartFaults) LacksData() bool { return f.Unmounted != nil || f.IsDamaged }

// describe returns the causes, and the steps that are the same with and without a quorum. It names only the first
// mistake, and leaves the others to check-config, because the screen must fit a terminal.
func (f StartFaults) describe() (t trouble) {
	if u := f.Unmounted; u != nil { // the other faults would be those of the directory under the mount point
		mount := advice.Of("mount the disk at %s, and add it to /etc/fstab. To find it, run: `lsblk -f`", u.Point)
		if u.HasUnit {
			mount = advice.Of("check that the disk is attached, and mount it: `mount %s`", u.Point)
		}
		t.add(fmt.Sprintf("This host's etcd cannot start: its disk at %s is not mounted.", u.Point), mount)
		return t
	}

	if f.FullDisk != "" {
		t.add("The disk with this host's data is full, so its etcd cannot run.", advice.FreeDiskSpace(f.FullDisk))
	}
	if f.IsDamaged {
		t.add("The data of this host's etcd is damaged, so it cannot start.")
	}
	if f.isMistake() {
		t.add("A setting of this host is wrong, so its etcd cannot start.",
			advice.Of("edit %s: %s", f.Mistakes[0].Place, f.Mistakes[0].Text))
	}
	return t
}

// isMistake reports whether a setting is the only known cause.
func (f StartFaults) isMistake() bool {
	return len(f.Mistakes) > 0 && !f.LacksData() && f.FullDisk == ""
}

// reloadConfig reloads first, because check-config takes the line of a hook from systemd.
const reloadConfig advice.Shell = "systemctl daemon-reload && elastic-etcd check-config"

// addStartFaults is for a cluster that has a quorum. It reports whether the steps include the start of etcd.
func (t *trouble) addStartFaults(f StartFaults, host HostSetup) (hasStart bool) {
	var rest []advice.Advice
	switch {
	case f.Unmounted != nil:
		rest = []advice.Advice{
			host.startAgain("start etcd, unless it has started by itself"),
			advice.Of("only if the disk is lost, mount a new and empty one there. etcd then joins as a new member."),
		}
	case f.IsDamaged:
		rest = []advice.Advice{
			advice.Of("archive the damaged data, and get a copy from the others. That deletes nothing: %s",
				joiner.Policy{Unit: host.Unit}.RepairLine(f.Member)),
		}
	case f.isMistake():
		rest = []advice.Advice{
			advice.Of("check the configuration, and start etcd: `%s && systemctl restart %s`", reloadConfig, host.Unit),
		}
	}

	found := f.describe()
	t.causes = append(t.causes, found.causes...)
	t.steps = slices.Concat(t.steps, found.steps, rest)
	return rest != nil
}

// Before returns the form of an outage with the faults added. Their causes come before its cause, and their steps
// before its steps, which then start etcd.
func (f StartFaults) Before(outage advice.Form, hasOtherMembers bool) advice.Form {
	t := f.describe()
	if f.isMistake() {
		t.steps = append(t.steps, advice.Of("load the configuration, and check it: `%s`", reloadConfig))
	}
	if hasOtherMembers && !f.LacksData() {
		t.steps = append(t.steps, advice.Of("if etcd is down on other hosts, see there whether the cause is the same: "+
			"`elastic-etcd status`").On(advice.OtherHosts))
	}

	outage.Cause = strings.TrimSpace(strings.Join(append(t.causes, outage.Cause), " "))
	outage.Steps = append(t.steps, outage.Steps...)
	return outage
}
