package joiner

import (
	"strings"
	"testing"
)

func TestDecideRepairForRestore(t *testing.T) {
	const old, restored ID = 7, 8
	for name, c := range map[string]struct {
		disk    Disk
		unasked bool
		want    Reason
	}{
		"old data":          {disk: Disk{State: DiskData, ClusterID: old}, want: Repair},
		"damaged data":      {disk: Disk{State: DiskDamaged}, want: Repair},
		"no data":           {disk: Disk{State: DiskFresh}, want: Repair},
		"without --yes":     {disk: Disk{State: DiskData, ClusterID: old, Running: true}, unasked: true, want: RepairUnasked},
		"etcd runs":         {disk: Disk{State: DiskData, ClusterID: old, Running: true}, want: RepairRunning},
		"joined already":    {disk: Disk{State: DiskData, ClusterID: restored, Running: true}, want: RepairDone},
		"unmounted":         {disk: Disk{Unmounted: &Unmounted{}}, want: DiskNotMounted},
		"moved":             {disk: Disk{State: DiskFresh, Moved: &Moved{}}, want: DataElsewhere},
		"too many archives": {disk: Disk{State: DiskData, Running: true, NoArchive: "full"}, want: DataUnarchivable},
	} {
		if got := DecideRepairForRestore(Policy{Consents: !c.unasked}, c.disk, restored); got.Reason != c.want {
			t.Errorf("%s: the reason is %s, want %s", name, got.Reason, c.want)
		}
	}
}

func TestRepairForRestoreNamesUnusualUnit(t *testing.T) {
	got := Policy{Unit: "etcd-events.service"}.RepairForRestore(8).String()
	if !strings.HasSuffix(got, " --keep=8 --unit=etcd-events") {
		t.Errorf("the command is %q", got)
	}
}

// TestPreparedHostNeverBootstrapsFromList gives each case that would bootstrap a record without a cluster token.
func TestRepairForRestoreNamesOneOfSeveralUnits(t *testing.T) {
	got := Policy{Unit: "etcd.service", NeedsUnitFlag: true}.RepairForRestore(7).String()
	if !strings.Contains(got, " --unit=etcd") {
		t.Errorf("the advice is %q, want --unit in it", got)
	}
}

func TestPreparedHostNeverBootstrapsFromList(t *testing.T) {
	bootstraps := func(plan Plan) bool { return plan.Step == StepRecord || plan.Reason == Found }
	tried := 0
	for _, c := range allCases(t) {
		if !c.obs.Discovery.Listed() || c.obs.Disk.State != DiskFresh || c.policy.Restore != nil {
			continue
		}
		if len(c.obs.Clusters) > 0 || !bootstraps(Decide(c.policy, c.obs)) {
			continue
		}

		tried++
		c.obs.Disk.Record = &BootstrapRecord{Spent: true, ForRestore: true}
		if plan := Decide(c.policy, c.obs); plan.Step != StepWait && plan.Step != StepRefuse {
			t.Errorf("%s: the step is %s (%s), want a wait or a refusal", c.name, plan.Step, plan.Reason)
		}
	}

	if tried == 0 {
		t.Error("no case bootstraps from a list")
	}
}

func TestMistypedKeepIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		running []Cluster
		want    bool
	}{
		"the data's cluster has a quorum": {[]Cluster{{ID: 7}}, true},
		"only the restored one has":       {[]Cluster{{ID: 8}}, false},
	} {
		if _, got := RefusedKeep(Observation{Disk: Disk{ClusterID: 7}, Clusters: c.running}, 8); got != c.want {
			t.Errorf("%s: refused is %t", name, got)
		}
	}
}

func TestRestoredIntoAnotherDirectory(t *testing.T) {
	p := Policy{Unit: "etcd.service", DataDir: "/srv/etcd", PeerURLs: []string{"http://10.0.0.1:2380"}, Restore: aSnapshot()}
	p.Restore.UnitDataDir = "/var/lib/etcd"
	const change = `change the data directory of etcd.service from "/var/lib/etcd" to "/srv/etcd"`
	for isGenerated, start := range map[bool]string{false: "systemctl enable --now etcd", true: "systemctl start etcd"} {
		p.UnitIsGenerated = isGenerated
		steps := Restored(p, Observation{}, Plan{Cluster: 7}).NextSteps
		if steps[0] != change || !strings.HasSuffix(steps[1], start) {
			t.Errorf("the steps are %q, want %q and then %q", steps, change, start)
		}
	}
}

func TestRestoredBesideABlockedUnit(t *testing.T) {
	p := Policy{Unit: "etcd.service", DataDir: "/srv/etcd", PeerURLs: []string{"http://10.0.0.1:2380"}, Restore: aSnapshot()}
	p.Restore.UnitStaysBlocked = true
	const lift = "rm -f /etc/systemd/system/etcd.service.d/90-elastic-etcd-recover.conf && systemctl daemon-reload"
	for unitDir, i := range map[string]int{"": 0, "/var/lib/etcd": 1} {
		p.Restore.UnitDataDir = unitDir
		steps := Restored(p, Observation{}, Plan{Cluster: 7}).NextSteps
		if !strings.HasSuffix(steps[i], lift) || !strings.HasPrefix(steps[i+1], "start etcd here") {
			t.Errorf("with the unit's data in %q, the steps are %q, want %q just before the start", unitDir, steps, lift)
		}
	}
}
