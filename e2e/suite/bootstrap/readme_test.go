package bootstrap

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestReadme runs "A boot script" exactly as it is printed in docs/reference/systemd.md. Then it runs the examples of other pages
// on this cluster, and compares their output with the manual.
func TestReadme(t *testing.T) {
	slots.Parallel(t)
	e := newExample(t)
	e.makeToken()
	e.bootstrap()
	e.inspect()
	e.replace()
	e.rebootWithoutService()
	e.leave()
}

// example holds the machines that the manual's examples use: n1 to n5, and the discovery service.
type example struct {
	*testing.T
	lab     *cluster.Lab
	n       map[int]*cluster.Host
	server  *cluster.Host
	service *cluster.Running
	token   string
}

func newExample(t *testing.T) *example {
	t.Helper()
	e := &example{T: t, lab: cluster.New(t), n: map[int]*cluster.Host{}}
	for i, h := range e.lab.Hosts(5, etcds.Usual()) {
		h.Name, h.DataDir = fmt.Sprint("n", i+1), h.Dir()+"/var/lib/etcd"
		e.n[i+1] = h
	}
	e.server = e.lab.Host(etcds.Usual())
	if err := os.MkdirAll(e.server.Dir()+"/var/lib", 0o755); err != nil {
		t.Fatal(err)
	}
	return e
}

func (e *example) makeToken() {
	serve := page.After(e, "docs/reference/discovery.md", "start the service from a shell")
	e.service = e.server.Shell("exec " + e.local(e.server, strings.TrimSuffix(serve.Commands[0], "&")))
	token := e.shows(e.server, page.After(e, "docs/reference/discovery.md", "Then ask it for a token"))

	deleted := page.Pasted(e, "docs/reference/discovery.md", "discovery delete")
	e.token = e.run(e.server, deleted.Commands[0])
	deleted.Check(e, e.token+"\n"+e.run(e.server, deleted.Commands[1]))
	e.token = token
}

// bootstrap registers the initial members in the order of shownToken.
func (e *example) bootstrap() {
	for _, h := range []*cluster.Host{e.n[2], e.n[3]} {
		e.lab.WaitFor(h.Name+" to register", scenario.Logged(e.boot(h), "reason=founders-missing "))
	}
	e.boot(e.n[1])
	e.lab.WaitHealthy(3, e.n[1], e.n[2], e.n[3])
	// An initial member that started late may have left the lock behind.
	(&scenario.Scenario{T: e.T, Lab: e.lab}).ExpireMembershipLock(e.n[1])
	e.n[1].Put("key", "value")
}

// inspect runs commands of the guide on hosts without systemd. The suite systemd/transcripts checks their whole output.
func (e *example) inspect() {
	plan := page.Pasted(e, "docs/operations.md", "# elastic-etcd plan\n")
	plan.Output = "Nothing to do\n...\nemit resume-running etcd is already running on the data directory: nothing is changed"
	e.shows(e.n[3], plan, e.adopted(e.n[3])...)

	backups := append(e.adopted(e.n[1]), "ELASTIC_ETCD_SNAPSHOT_DIR=/var/backups/etcd")
	e.run(e.n[1], page.Pasted(e, "docs/backup.md", "snapshot save").Commands[0], backups...)
	e.run(e.n[1], page.Pasted(e, "docs/backup.md", "snapshot check").Commands[0])
}

var plannedReplacement = page.Block{
	Place:    "plannedReplacement",
	Language: "console",
	Commands: []string{"elastic-etcd plan --dead-after=3s"},
	Output: `etcd would start
...
All steps
  STEP    REASON        DESCRIPTION
  claim   intent-claim  taking the membership lock in cluster cd11e86392339c47: this host is about to change the membership (join)
  remove  full-dead     member fe9c64eaf3991d47 ("10.0.0.3") is dead: removing "10.0.0.3" (no answer to this host for 3.9s, no progress in the leader's log for 3.9s (match 16))
  ...
`,
}

var shownToken = page.Block{
	Place:    "shownToken",
	Language: "console",
	Commands: []string{"elastic-etcd discovery show http://discovery.example.org:8087/67ae5a81ead8bfe6433bd0d8438ba076"},
	Output: `http://discovery.example.org:8087/67ae5a81ead8bfe6433bd0d8438ba076: 4 registered, size 3
cluster 54d6cb381105ab6e, reported by http://10.0.0.2:2379

  SLOT         KEY               NAME  STATE         MEMBER ID         PEER URLS
  1 (initial)  7e83e8223d353625  n2    member        7e83e8223d353625  http://10.0.0.2:2380
  2 (initial)  b6ecf1fa000aac22  n3    not a member                    http://10.0.0.3:2380
  3 (initial)  b69ea9b28eb12bdb  n1    member        b69ea9b28eb12bdb  http://10.0.0.1:2380
  4            40f70429c61e3be5  n4    member        578baf088f2f538   http://10.0.0.4:2380
`,
}

// replace replaces n3 with n4. After that, there is no free slot for n5.
func (e *example) replace() {
	source := "ELASTIC_ETCD_DISCOVERY=" + e.token
	e.lead(e.n[2], e.n[1], e.n[3]) // avoids an election
	e.n[3].Kill()
	e.shows(e.n[4], plannedReplacement.Plain(), append(e.named(e.n[4]), source)...)
	e.showsOnce(e.n[4], page.Pasted(e, "docs/reference/systemd.md", "-o env"), source)
	e.n[4].BootScript(e.local(e.n[4], "export "+source+"\n"+page.After(e, "docs/reference/systemd.md", "Export them").Script()))
	e.lab.WaitHealthy(3, e.n[1], e.n[2], e.n[4])
	e.wantReason(e.n[4], "elastic-etcd promote", "promote-done", append(e.named(e.n[4]), source))
	e.shows(e.server, shownToken)
	if r := e.boot(e.n[5]).Wait(); r.Code != 75 {
		e.Errorf("the script must exit before etcd starts: %s", r)
	}
}

func (e *example) rebootWithoutService() {
	if err := e.service.TryKill(); err != nil {
		e.Fatal(err)
	}
	e.n[1].Kill()
	e.boot(e.n[1])
	e.lab.WaitHealthy(3, e.n[1], e.n[2], e.n[4])
	if got := e.n[1].Get("key"); got != "value" {
		e.Errorf("key is %q after the reboot", got)
	}
}

func (e *example) leave() {
	e.lead(e.n[2], e.n[1], e.n[4])
	e.wantReason(e.n[2], "elastic-etcd leave", "leave-done", e.adopted(e.n[2]))
}

// lead makes a host the leader.
func (e *example) lead(h *cluster.Host, others ...*cluster.Host) {
	e.Helper()
	member, _ := h.Membership().Of(h)
	e.lab.WaitFor(h.Name+" to lead", func(ctx context.Context) error {
		_, err := e.lab.WaitLeader(append(others, h)...).Client().MoveLeader(ctx, member.ID)
		return err
	})
}

// boot starts the boot script with the name and the address of a host.
func (e *example) boot(h *cluster.Host) *cluster.Running {
	e.Helper()
	script := page.After(e, "docs/reference/systemd.md", "Run this script on every machine").Text
	return h.BootScript(e.local(h, strings.NewReplacer("=n1", "="+h.Name, "10.0.0.1", h.Addr).Replace(script)))
}

// adopted returns the configuration of a host that has endpoints and no token.
func (e *example) adopted(h *cluster.Host) []string {
	e.Helper()
	settings := page.After(e, "docs/adopt.md", "### Write the settings by hand").Text
	return append(strings.Fields(settings), e.named(h)...)
}

// named returns the settings that identify a host.
func (e *example) named(h *cluster.Host) []string {
	return []string{"ELASTIC_ETCD_NAME=" + h.Name, "ELASTIC_ETCD_DATA_DIR=/var/lib/etcd", "ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=" + h.PeerURL()}
}

// wantReason runs a command, which must succeed and log the given reason.
func (e *example) wantReason(h *cluster.Host, command, reason string, env []string) {
	e.Helper()
	if got := e.run(h, command, env...); !strings.Contains(got, "reason="+reason) {
		e.Errorf("%s did not log the reason %s: %s", command, reason, got)
	}
}

var exampleToken = regexp.MustCompile(`http://discovery\.example\.org:8087/\w+`)

// local replaces the token, the addresses and the paths in a text from the manual with those of the lab.
func (e *example) local(h *cluster.Host, text string) string {
	pairs := []string{"/var/", h.Dir() + "/var/", "discovery.example.org", e.server.Addr, "10.0.0.100", e.server.Addr}
	for i, n := range e.n {
		pairs = append(pairs, fmt.Sprint("10.0.0.", i), n.Addr)
	}
	return strings.NewReplacer(pairs...).Replace(exampleToken.ReplaceAllString(text, e.token))
}

// try runs a command from the manual. It returns the output as a terminal would show it, and the exit code.
func (e *example) try(h *cluster.Host, command string, env []string) (string, int) {
	e.Helper()
	r := h.Shell(e.local(h, "exec env "+strings.Join(env, " ")+" "+command+" 2>&1")).Wait()
	return strings.TrimSpace(strings.ReplaceAll(r.Stdout, h.Dir(), "")), r.Code
}

// run is like try, for a command that must succeed.
func (e *example) run(h *cluster.Host, command string, env ...string) string {
	e.Helper()
	got, code := e.try(h, command, env)
	if code != 0 {
		e.Fatalf("%s: exit code %d: %s", command, code, got)
	}
	return got
}

// shows repeats the command of a block until it prints what the page shows. On a busy
// machine a member can lag for a moment.
func (e *example) shows(h *cluster.Host, b page.Block, env ...string) (got string) {
	e.Helper()
	e.lab.WaitFor("the output of "+b.Place, func(context.Context) error {
		got, _ = e.try(h, b.Commands[0], env)
		return b.Compare(got)
	})
	return got
}

// showsOnce is like shows, but runs the command only once, because it changes the cluster.
func (e *example) showsOnce(h *cluster.Host, b page.Block, env ...string) {
	e.Helper()
	b.Check(e, e.run(h, b.Commands[0], env...))
}
