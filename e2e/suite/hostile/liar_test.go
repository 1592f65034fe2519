package hostile

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/liar"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/joiner"
)

// security maps the names of the variants to whether clients and peers use mutual TLS.
var security = map[string]bool{"open": false, "TLS": true}

// onStages runs a test with and without TLS.
func onStages(t *testing.T, size int, version string, play func(st *scenario.LiarStage)) {
	t.Helper()
	slots.Parallel(t)
	for name, secure := range security {
		t.Run(name, func(t *testing.T) {
			slots.Parallel(t)
			play(newStage(t, cluster.New(t), secure, size, version))
		})
	}
}

func onVersions(t *testing.T, size int, versions []string, play func(st *scenario.LiarStage)) {
	t.Helper()
	slots.Parallel(t)
	for _, version := range versions {
		t.Run(version, func(t *testing.T) { onStages(t, size, version, play) })
	}
}

func newStage(t *testing.T, lab *cluster.Lab, secure bool, size int, version string) *scenario.LiarStage {
	t.Helper()
	st := scenario.NewLiarStage(t, lab, secure, size, version)
	st.BootstrapWith(st.Access, st.Hosts...)
	finishBootstrap(st, st.Hosts...)
	return st
}

// finishBootstrap records the real state of a new cluster, and registers the liars' addresses with the discovery token.
func finishBootstrap(st *scenario.LiarStage, hosts ...*cluster.Host) {
	st.Helper()
	if !st.Secure || !strings.HasPrefix(hosts[0].Version, "2.") { // ExpireMembershipLock uses plain http for the v2 API
		st.ExpireMembershipLock(hosts[0]) // an initial member that started late may have left one
	}
	st.RecordState(hosts...)
	st.Evil, st.EvilTLS, st.Second = st.Lab.Addr(), st.Lab.Addr(), st.Lab.Addr()
	register(st, "evil", "http://"+st.Evil+":2380")
	register(st, "evil-tls", "https://"+st.EvilTLS+":2380")
}

// register registers an address, as anyone with the token can.
func register(st *scenario.LiarStage, name, peerURL string) {
	st.Helper()
	if err := scenario.NewDiscoveryClient(st.T, st.Token).Register(st.Context(), joiner.Registration(name, []string{peerURL}, st.Token)); err != nil {
		st.Fatal(err)
	}
}

// startLiar starts a liar at an address. It does nothing for an empty story.
func startLiar(st *scenario.LiarStage, addr string, s liar.Story) *liar.Liar {
	st.Helper()
	return startLiarAt(st, addr, 0, s)
}

func startLiarAt(st *scenario.LiarStage, addr string, higher int, s liar.Story) *liar.Liar {
	st.Helper()
	if s.Version == "" {
		return new(liar.Liar)
	}
	var ports liar.Ports
	st.Lab.WaitFor("the liar's address to be free", func(context.Context) (err error) { // a child process that is being started may still hold it
		ports, err = liar.Listen(addr, higher)
		return err
	})
	l := liar.Serve(ports, s)
	st.Cleanup(func() { l.Close() })
	return l
}

// foreignTLS gives a liar a certificate from a CA that no host trusts.
func foreignTLS(st *scenario.LiarStage, s liar.Story, addr string) liar.Story {
	st.Helper()
	certs := st.Lab.ForeignCerts("liar-"+addr, addr)
	config, err := liar.Certificate(certs.Cert, certs.Key)
	if err != nil {
		st.Fatal(err)
	}
	s.TLS = config
	return s
}

// startLiars starts the liars of a lie at the registered address.
func startLiars(st *scenario.LiarStage, of lie) runningLiars {
	st.Helper()
	addr := st.Evil
	if of.foreignTLS {
		addr, of.story = st.EvilTLS, foreignTLS(st, of.story, st.EvilTLS)
	}
	all := runningLiars{}
	for i, s := range append([]liar.Story{of.story}, of.more...) {
		all = append(all, startLiarAt(st, addr, i*higherPorts, s))
	}
	return append(all, startLiar(st, st.Second, of.beside))
}

// runningLiars are the running liars of one lie.
type runningLiars []*liar.Liar

func (all runningLiars) wantNoPart(t *testing.T) (none bool) {
	t.Helper()
	none = true
	for _, l := range all {
		none = wantNoPart(t, l) && none
	}
	return none
}

func (all runningLiars) end() {
	for _, l := range all {
		l.Close()
	}
}

// each calls run once per lie and checks the result. The liars must not receive changes
// or passwords.
func each(st *scenario.LiarStage, lies []lie, run func() cluster.Result, check func(*testing.T, cluster.Result)) {
	st.Helper()
	for _, of := range sample(lies) {
		all := startLiars(st, of)
		r := run()
		all.end()
		st.Run(of.name, func(t *testing.T) {
			check(t, r)
			all.wantNoPart(t)
		})
	}
}

// sample returns every third lie, because each takes at least a second.
// ELASTIC_ETCD_LIES=all selects all lies ("make liars").
func sample(lies []lie) []lie {
	const every = 3
	if os.Getenv("ELASTIC_ETCD_LIES") == "all" {
		return lies
	}
	var some []lie
	for i := 0; i < len(lies); i += every {
		some = append(some, lies[i])
	}
	return some
}

// with returns the common flags of all runs.
func with(st *scenario.LiarStage, more ...string) []string {
	return slices.Concat(st.Access, more)
}

// wantNoPart checks that a liar received no change and no password.
func wantNoPart(t *testing.T, l *liar.Liar) (none bool) {
	t.Helper()
	changes, passwords := l.Changes(), l.Passwords()
	if none = len(changes)+len(passwords) == 0; !none {
		t.Errorf("the liar received the changes %q and the passwords %q", changes, passwords)
	}
	return none
}

// wantNoLiar checks that the output for etcd has no address of a liar.
func wantNoLiar(st *scenario.LiarStage, t *testing.T, stdout string) {
	t.Helper()
	for _, addr := range []string{st.Evil, st.EvilTLS, st.Second} {
		if strings.Contains(stdout, addr+":") {
			t.Errorf("the address %s of a liar is in %s", addr, stdout)
		}
	}
}

// wantResult checks that a run has the same exit status and reason as it would without the liar.
func wantResult(t *testing.T, r cluster.Result, code int, reason string) {
	t.Helper()
	if r.Code != code || !slices.Contains(strings.Split(reason, " or "), lastReason(r)) {
		t.Errorf("want exit code %d, reason %s: %s", code, reason, r)
	}
}

var reasonOf = regexp.MustCompile(`reason=(\S+) `)

// lastReason returns the final reason code of a run.
func lastReason(r cluster.Result) string {
	all := reasonOf.FindAllStringSubmatch(r.Stderr, -1)
	if len(all) == 0 {
		return "none"
	}
	return all[len(all)-1][1]
}

// copied returns a copy of a host's data dir for one run. The files are hard links,
// because elastic-etcd does not write to files of etcd.
func copied(st *scenario.LiarStage, h *cluster.Host) string {
	st.Helper()
	dir := filepath.Join(st.TempDir(), "data")
	if out, err := exec.Command("cp", "-al", h.DataDir, dir).CombinedOutput(); err != nil {
		st.Fatalf("copy the data of %s: %v: %s", h.Name, err, out)
	}
	return dir
}
