package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdShortLife recovers an adopted cluster that has lost a disk and a host, and then removes elastic-etcd from
// the adopted hosts and from the new one.
func TestSystemdShortLife(t *testing.T) {
	live(t, "flags", 1, "recover", "detach")
}

// TestSystemdLives divides the steps among the kinds. TestSystemdWholeLife takes each kind through all of them.
func TestSystemdLives(t *testing.T) {
	slots.Parallel(t)
	for kind, story := range map[string][]string{
		"setup":     {"replace", "detach"},
		"variables": {"clone", "configure", "upgrade", "grow", "wipe-founder", "shrink"},
		"yaml":      {"lose-disk", "fill", "cut-power", "detach"},
		"flags":     {"configure", "restart", "restore"},
		"moved":     {"repair", "rotate"},
		"hooked":    {"configure", "outlive", "reinstall-one", "rotate", "reinstall-two", "grow", "restart"},
		"ignition":  {"configure", "upgrade", "reinstall-one", "reinstall-two"},
	} {
		t.Run(kind, func(t *testing.T) { live(t, kind, 1, story...) })
	}
}

// TestSystemdTroubles has the troubles that no other life ends in.
func TestSystemdTroubles(t *testing.T) {
	slots.Parallel(t)
	for kind, story := range map[string][]string{
		"setup": {"stop", "expire", "interrupt-restore", "afresh"},
		"flags": {"hold", "stop-majority", "evict", "overflow", "wipe-all", "afresh"},
	} {
		t.Run(kind, func(t *testing.T) { live(t, kind, 1, story...) })
	}
}

// life is a cluster, its operator and its applications.
type life struct {
	*systemd.Fleet
	kind   kind
	random *rand.Rand

	// workstation outlives all hosts. It has the operator's secret and CA, and the applications connect from it.
	workstation *host
	booted      []*host
	members     []*host
	app         application
	patroni     *patroni // nil unless the kind has one

	want       values
	isDetached bool
	// What has healed by itself is a finding for a week.
	wasFull, wasDamaged bool
	// hasCompactedTwice is set once maintain --nospace has run twice within a minute or so. See isTrue.
	hasCompactedTwice bool

	firstError atomic.Pointer[string] // see Errorf
}

// live creates a cluster of the named kind, and checks it after each of the named steps.
func live(t *testing.T, kindName string, seed uint64, stepNames ...string) {
	findKind(kindName).live(t, seed, stepNames...)
}

func findKind(name string) kind {
	return kinds[slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })]
}

func (k kind) live(t *testing.T, seed uint64, stepNames ...string) {
	story := findSteps(t, k, stepNames)
	if k.hasPatroni {
		scenario.NeedPatroni(t)
	}

	l := &life{Fleet: systemd.NewDebianFleet(t), kind: k, random: rand.New(rand.NewPCG(seed, 0))}
	defer l.logFailure() // a cleanup would find the hosts powered off
	defer l.app.stop()
	l.workstation = &host{Machine: l.BootWithPackage()}
	l.follow(l.workstation, "README.md", "Make a secret")
	if k.cutsPower {
		l.UseDisks()
	}

	for _, s := range slices.Insert(story, 0, step{name: "create", do: (*life).createAged}) {
		start := time.Now()
		t.Logf("step %s begins", s.name)
		s.do(l)
		if k.cutsPower {
			l.cutAndCompare(l.members)
		}
		if !s.isFinal {
			l.check(s)
		}
		if t.Failed() {
			t.FailNow() // the messages of further steps would bury the failure
		}
		t.Logf("step %s took %s", s.name, time.Since(start).Round(time.Second))
	}
}

func findSteps(t *testing.T, k kind, names []string) (found []step) {
	for _, name := range names {
		i := slices.IndexFunc(steps, func(s step) bool { return s.name == name })
		if i < 0 {
			t.Fatalf("there is no step %q", name)
		}
		if !k.has(steps[i]) {
			t.Skipf("the kind %s has no step %q", k.name, name)
		}
		found = append(found, steps[i])
	}
	return found
}

// Errorf fails the test, and saves the first such message for logFailure. The summary of a run shows only the last
// messages of a test, and the rest of the step logs many more.
func (l *life) Errorf(format string, args ...any) {
	l.Helper()
	message := fmt.Sprintf(format, args...)
	l.firstError.CompareAndSwap(nil, &message)
	l.Error(message)
}

// logFailure logs what the running hosts have last reported, if the test has failed.
func (l *life) logFailure() {
	if !l.Failed() {
		return
	}

	if message := l.firstError.Load(); message != nil {
		l.Logf("the first failed assertion: %s", *message)
	}

	const script = `grep -v '^#' /etc/elastic-etcd/*.conf --no-filename
		journalctl --quiet --lines=25 --identifier=elastic-etcd
		journalctl --quiet --lines=12 --unit=etcd | cut -c-400`
	for _, h := range l.booted {
		if h.Login() != nil {
			out, _ := h.Try("sh", "-c", script)
			faillog.Add(l, "the configuration and the journal of "+h.Name, out)
		}
	}
}

func (l *life) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}
