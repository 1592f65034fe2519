package security

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// caller is a set of credentials that a cluster with auth enabled does not accept as root.
type caller struct {
	name        string
	flags       []string
	reason      string
	cause       string // what the output says
	seesMembers bool   // etcd shows its members to this caller
}

// outcome reports whether a command succeeds for a caller. For all other callers, the command must name the cause.
type outcome func(caller) bool

func forAll(caller) bool { return true }

func forNone(caller) bool { return false }

func ifSeesMembers(c caller) bool { return c.seesMembers }

// denials is a cluster with auth enabled, together with the callers to which it denies access.
type denials struct {
	*scenario.Scenario
	root    []string // flags that are accepted
	callers []caller
}

// TestDenied runs each command against a cluster with auth enabled that denies it access. The command must either
// succeed anyway, or report the cause immediately. A host with data must still start.
func TestDenied(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		for _, scheme := range []string{"http", "https"} {
			t.Run(version+"/"+scheme, func(t *testing.T) {
				slots.Parallel(t)
				d := newDenials(t, version, scheme == "https")
				hosts := d.Lab.Hosts(3, version)
				d.BootstrapWith(d.root, hosts...)
				hosts[0].EnableAuth()
				d.WantSameMembers(hosts[0], func() {
					d.onFreshHost(d.Lab.Host(version))
					d.onRunningHost(hosts[0])
					d.onStoppedHost(hosts[2], hosts[0])
				})
				d.inRecovery(hosts)
				d.onLearner(d.Lab.Host(version))
			})
		}
	}
}

func newDenials(t *testing.T, version string, secure bool) denials {
	lab := cluster.New(t)
	if secure {
		lab.Secure()
	}

	d := denials{Scenario: scenario.NewIn(t, lab, 3), root: scenario.LoginFlags(t, cluster.Root)}
	if secure {
		d.root = scenario.TLSFlags(lab.Certs("root"))
		d.callers = []caller{{"a certificate of no user", scenario.TLSFlags(lab.Certs("nobody")), "auth-required", `common name "nobody"`, true}}
		return d
	}

	d.callers = []caller{
		{"no user", nil, "auth-required", "no user is given", etcds.Minor(version) == "3.4"},
		{"a wrong password", scenario.LoginFlags(t, cluster.User{Name: "root", Password: "a guess"}), "auth-failed", "its password is wrong", false},
		{"a user without a role", scenario.LoginFlags(t, cluster.Reader), "auth-failed", "does not have the role root", true},
	}
	return d
}

func (d denials) onFreshHost(h *cluster.Host) {
	d.try(h, forNone, "", "-o=flags", "-cluster-size=4")
	d.try(h, forNone, "", "-o=flags") // the cluster is full
	d.try(h, forNone, "apply", "--standby", "--root="+d.TempDir())
	d.try(h, forNone, "plan")
}

func (d denials) onRunningHost(h *cluster.Host) {
	d.try(h, ifSeesMembers, "status")
	d.try(h, ifSeesMembers, "status", "--can-stop")
	d.try(h, ifSeesMembers, "upgrade-check")
	d.try(h, forNone, "hold")
	d.try(h, forNone, "leave")
	d.try(h, forNone, "evict", "--dead")
	d.try(h, forNone, "snapshot save", "--dir="+d.TempDir())
	for _, c := range d.callers {
		d.measures(h, c)
		if os.Getuid() == 0 { // the service answers only root
			asker := &cluster.Host{Addr: d.Lab.Addr()}
			d.run(h, c.flags, "fleetlock", "--listen="+asker.Addr+":8088")
			d.WantFleetLockAnswer(asker, "pre-reboot", 409, c.reason)
		}
		if !c.seesMembers {
			d.wantCause(c, d.run(h, c.flags, "status", "--watch").Wait())
		}
	}
}

// measures checks that the metrics never report a member as down just because it denies access.
func (d denials) measures(h *cluster.Host, c caller) {
	d.Helper()
	good := func(r cluster.Result) bool {
		if c.seesMembers {
			return strings.Contains(r.Stdout, "healthy_voters 3")
		}
		return strings.Contains(r.Stdout, "status_exit_code 78") && !strings.Contains(r.Stdout, "voters") && strings.Contains(r.Stderr, c.reason)
	}
	r := d.RetryWhileUnsure(func() cluster.Result { return d.run(h, c.flags, "metrics").Wait() }, func(r cluster.Result) bool { return r.Code == 0 && !good(r) })
	if r.Code != 0 {
		d.Errorf("metrics with %s: %s", c.name, r)
	}
}

func (d denials) onStoppedHost(h, other *cluster.Host) {
	h.Stop()
	d.Lab.WaitFor("a write without "+h.Name, func(ctx context.Context) error { return other.TryPut(ctx, "key", "value") })
	d.try(h, forAll, "", "-o=flags")
	d.try(h, forAll, "apply", "--root="+d.TempDir())
	d.try(h, forNone, "repair", "--yes")
}

// inRecovery recovers the cluster from its first host. That host's etcd starts even without valid credentials, but the
// recovery can only be completed with them.
func (d denials) inRecovery(hosts []*cluster.Host) {
	hosts[0].Kill()
	hosts[1].Kill()
	l := &scenario.QuorumLoss{Scenario: d.Scenario, Hosts: hosts, Survivor: hosts[0], Survivors: hosts[:1]}
	l.MakePlan()
	first := d.callers[0]
	run := l.Apply(l.Survivor, append(slices.Clone(first.flags), l.ConfirmFlag())...)
	l.WaitRecorded(run)
	d.Boot(scenario.ResumeReasons, l.Survivor, first.flags...)
	d.wantCause(first, run.Wait())
	d.try(l.Survivor, forNone, "recover apply", l.ConfirmFlag(), l.PlanFile)
	l.WantSuccess(l.Apply(l.Survivor, append(slices.Clone(d.root), l.ConfirmFlag())...).Wait())
	d.try(l.Survivor, forNone, "recover verify", l.PlanFile)
	d.ListFlags = []string{"-endpoints=" + l.Survivor.ClientURL(), "-cluster-size=3"} // otherwise a cluster of one would not be sent the password
	d.try(hosts[1], forNone, "recover apply", l.ConfirmFlag(), l.PlanFile)
}

func (d denials) onLearner(h *cluster.Host) {
	d.Boot("join-listed", h, append(slices.Clone(d.root), "-learner=always")...)
	d.Lab.WaitFor("the data of the learner", func(context.Context) error {
		_, err := os.Stat(filepath.Join(h.DataDir, "member/wal"))
		return err
	})
	d.try(h, forNone, "promote")
}

func (d denials) run(h *cluster.Host, login []string, command string, more ...string) *cluster.Running {
	d.Helper()
	return d.Lab.ElasticStart(cluster.Command{Args: slices.Concat(strings.Fields(command), h.IdentityFlags(), d.Flags(h, login...), more)})
}

// try runs a command as each caller.
func (d denials) try(h *cluster.Host, works outcome, command string, more ...string) {
	d.Helper()
	observesOnce := command == "status" || command == "upgrade-check"
	unsure := func(r cluster.Result) bool { return observesOnce && r.Code != 0 && r.Code != 78 }
	for _, c := range d.callers {
		switch r := d.RetryWhileUnsure(func() cluster.Result { return d.run(h, c.flags, command, more...).Wait() }, unsure); {
		case !works(c):
			d.wantCause(c, r)
		case r.Code != 0:
			d.Errorf("with %s, want exit code 0: %s", c.name, r)
		}
	}
}

// wantCause checks that a run names the cause and a remedy, and nothing else.
func (d denials) wantCause(c caller, r cluster.Result) {
	d.Helper()
	d.WantNoPassword(r)
	said := strings.ReplaceAll(r.Stdout+r.Stderr, `\"`, `"`)
	lacks := func(text string) bool { return !strings.Contains(said, text) }
	if r.Code != 78 || slices.ContainsFunc([]string{c.reason, c.cause, "-user"}, lacks) || !lacks("has no quorum") {
		d.Errorf("with %s, want exit code 78, %s and %q: %s", c.name, c.reason, c.cause, r)
	}
}
