package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
)

// Scenario is a set of hosts without systemd. Usually it also has a discovery service and a token.
type Scenario struct {
	*testing.T
	Lab       *cluster.Lab
	Discovery *cluster.Discovery
	Token     string
	ListFlags []string                 // a static list of initial members, used instead of the token
	Outputs   map[*cluster.Host]string // the output of elastic-etcd for each initial member
}

// New marks the test as parallel, and creates a Scenario with a token for a cluster of this size.
func New(t *testing.T, size int) *Scenario {
	t.Helper()
	slots.Parallel(t)
	lab := cluster.New(t)
	return NewIn(t, lab, size)
}

// NewIn creates a Scenario in an existing lab. It does not mark the test as parallel.
func NewIn(t *testing.T, lab *cluster.Lab, size int) *Scenario {
	t.Helper()
	disco := lab.StartDiscovery()
	return &Scenario{T: t, Lab: lab, Discovery: disco, Token: disco.NewToken(size), Outputs: map[*cluster.Host]string{}}
}

// Flags returns the flags that elastic-etcd gets on every host: how to find the cluster, the version of etcd,
// and short timeouts.
func (s *Scenario) Flags(h *cluster.Host, more ...string) []string {
	s.Helper()
	source := s.ListFlags
	if source == nil {
		source = []string{"-discovery=" + s.Token}
	}
	return slices.Concat(source, []string{s.VersionFlag(h), "-dead-after=3s", "-timeout=90s", "-v=2"}, more)
}

// VersionFlag returns the flag with the host's version of etcd, so that elastic-etcd need not run "etcd
// --version". The systemd suites cover that detection.
func (s *Scenario) VersionFlag(h *cluster.Host) string {
	s.Helper()
	version, err := etcds.Full(h.Version)
	if err != nil {
		s.Fatal(err)
	}
	return "-etcd-version=" + version
}

// Command starts a subcommand of elastic-etcd for a host.
func (s *Scenario) Command(name string, h *cluster.Host, more ...string) *cluster.Running {
	s.Helper()
	return s.Lab.ElasticStart(cluster.Command{Args: slices.Concat([]string{name}, h.IdentityFlags(), s.Flags(h, more...))})
}

// Elastic is like Start, but waits for the result.
func (s *Scenario) Elastic(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.Start(h, more...).Wait()
}

// Boot does what a host does at boot: it runs elastic-etcd, which must succeed with this reason, and starts
// etcd with the printed flags. It returns those flags.
func (s *Scenario) Boot(reason string, h *cluster.Host, more ...string) string {
	s.Helper()
	r := s.Elastic(h, more...)
	s.Want(r, 0, reason)
	h.StartWith(r.Stdout)
	return r.Stdout
}

// ResumeReasons are the reasons for continuing with existing data, in the form that Want accepts. Which one
// applies depends on whether the other hosts already have a quorum.
const ResumeReasons = "resume-member or resume-unconfirmed"

// BootstrapReasons are the reasons for which an initial member starts, in the form that Want accepts. An
// initial member that comes late joins, because the others already have a quorum.
const BootstrapReasons = "found or join-listed"

// Want checks the exit status and the logged reason of a run. reason can list alternatives, separated by " or
// ". Only a successful run may print a configuration, and no run may log the token.
func (s *Scenario) Want(r cluster.Result, code int, reason string) {
	s.Helper()
	said := func(reason string) bool { return strings.Contains(r.Stderr, "reason="+reason+" ") }
	if r.Code != code || !slices.ContainsFunc(strings.Split(reason, " or "), said) {
		s.Fatalf("want exit code %d, reason %s; got %s", code, reason, r)
	}

	if (r.Stdout == "") != (code != 0) {
		s.Fatalf("exit code %d, standard output %q", code, r.Stdout)
	}

	if strings.Contains(r.Stderr, "panic") {
		s.Fatalf("elastic-etcd panicked: %s", r)
	}

	withoutQuery, _, _ := strings.Cut(s.Token, "?")
	if word := path.Base(withoutQuery); s.Token != "" && strings.Contains(r.Stderr, word) {
		s.Fatalf("the log contains the token %s: %s", word, r)
	}
}

// Bootstrap boots all hosts simultaneously, and waits until their cluster is healthy.
func (s *Scenario) Bootstrap(hosts ...*cluster.Host) {
	s.Helper()
	s.BootstrapWith(nil, hosts...)
}

// BootstrapWith is like Bootstrap, with more flags for elastic-etcd. It starts each etcd as soon as its
// elastic-etcd has exited, because a late initial member may wait for the others.
func (s *Scenario) BootstrapWith(more []string, hosts ...*cluster.Host) {
	s.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.Start(h, more...))
	}
	for i := range s.InExitOrder(runs) {
		r := runs[i].Wait()
		s.Want(r, 0, BootstrapReasons)
		hosts[i].StartWith(r.Stdout)
		s.Outputs[hosts[i]] = r.Stdout
	}
	s.Lab.WaitHealthy(len(hosts), hosts...)
}

// InExitOrder yields the indexes of the runs in the order in which they exit.
func (s *Scenario) InExitOrder(runs []*cluster.Running) iter.Seq[int] {
	ended := make(chan int, len(runs))
	for i, run := range runs {
		go func() {
			select {
			case <-run.Done():
			case <-s.Context().Done():
			}
			ended <- i
		}()
	}

	return func(yield func(int) bool) {
		for range runs {
			if !yield(<-ended) {
				return
			}
		}
	}
}

// StartAdmitted starts etcd on each host as soon as its run has succeeded, and returns these hosts. The other
// runs must report that the cluster is full.
func (s *Scenario) StartAdmitted(hosts []*cluster.Host, runs []*cluster.Running) (members []*cluster.Host) {
	s.Helper()
	for i := range s.InExitOrder(runs) {
		r := runs[i].Wait()
		if r.Code != 0 {
			s.Want(r, 75, "full")
			continue
		}
		s.Want(r, 0, BootstrapReasons)
		hosts[i].StartWith(r.Stdout)
		members = append(members, hosts[i])
	}
	return members
}

// WantSameMembers checks that f does not change the member list, as read from h.
func (s *Scenario) WantSameMembers(h *cluster.Host, f func()) {
	s.Helper()
	before := MemberIDs(h.Members())
	f()
	if after := MemberIDs(h.Members()); !slices.Equal(before, after) {
		s.Fatalf("the membership changed from %x to %x", before, after)
	}
}

// MemberIDs returns the sorted IDs of the members.
func MemberIDs(members []cluster.Member) []uint64 {
	var list []uint64
	for _, m := range members {
		list = append(list, m.ID)
	}
	slices.Sort(list)
	return list
}

// WantKey checks that the key "key" has this value, as read from h.
func (s *Scenario) WantKey(h *cluster.Host, value string) {
	s.Helper()
	if got := h.Get("key"); got != value {
		s.Fatalf("%s: key is %q, want %q", h.Name, got, value)
	}
}

// Plan runs "elastic-etcd plan", and returns each step as "STEP REASON", and the exit status.
func (s *Scenario) Plan(h *cluster.Host, more ...string) (steps []string, code int) {
	s.Helper()
	r := s.Command("plan", h, append([]string{"-o=json"}, more...)...).Wait()
	var out struct {
		Plans []struct{ Step, Reason string }
	}
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil {
		s.Fatalf("plan: %v: %s", err, r)
	}
	for _, p := range out.Plans {
		steps = append(steps, p.Step+" "+p.Reason)
	}
	return steps, r.Code
}

// SaveConfig writes a configuration file for etcd into a temporary directory, and returns its path.
func (s *Scenario) SaveConfig(text string) string {
	s.Helper()
	file := filepath.Join(s.TempDir(), "etcd.yml")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		s.Fatal(err)
	}
	return file
}

// NewDiscoveryClient returns a client of the v2 discovery protocol for this token URL.
func NewDiscoveryClient(t *testing.T, u string) *discovery.V2 {
	t.Helper()
	source, err := discovery.NewV2(u, discovery.Config{})
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// StaticListFlags returns the flags that allow these hosts to bootstrap a cluster from a static list.
func StaticListFlags(hosts []*cluster.Host) []string {
	return []string{"-initial-cluster=" + cluster.InitialCluster(hosts...), "-initial-cluster-state=new", "-initial-cluster-token=static"}
}

// RemoveAll deletes a file or directory, which must exist.
func RemoveAll(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Stat(path); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
}

// HTTPGet returns the body of a URL. A status other than 200 is an error.
func HTTPGet(ctx context.Context, url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}

	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()

	body, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s", url, res.Status)
	}

	return string(body), err
}

// Without returns a copy of hosts that lacks gone.
func Without(hosts []*cluster.Host, gone *cluster.Host) []*cluster.Host {
	var rest []*cluster.Host
	for _, h := range hosts {
		if h != gone {
			rest = append(rest, h)
		}
	}
	return rest
}

// WantExit checks the exit status and the logged reason of a run. Unlike Want, it ignores standard output.
func (s *Scenario) WantExit(r cluster.Result, code int, reason string) {
	s.Helper()
	if r.Code != code || !strings.Contains(r.Stderr, "reason="+reason+" ") {
		s.Fatalf("want exit code %d, reason %s; got %s", code, reason, r)
	}
}

// WantInOrder checks the exit status of a run, and that its output contains these texts in this order.
func (s *Scenario) WantInOrder(r cluster.Result, code int, texts ...string) {
	s.Helper()
	rest := r.Stdout + r.Stderr
	found := true
	for _, text := range texts {
		if _, rest, found = strings.Cut(rest, text); !found {
			break
		}
	}
	if r.Code != code || !found {
		s.Fatalf("want exit code %d and %q, got %s", code, texts, r)
	}
}

// EndpointsFlag returns the flag with the client URLs of the hosts. A cluster from Lab.Found needs it,
// because its members are not registered with the token.
func EndpointsFlag(hosts []*cluster.Host) string {
	var urls []string
	for _, h := range hosts {
		urls = append(urls, h.ClientURL())
	}
	return "-endpoints=" + strings.Join(urls, ",")
}

// WantQuorum checks that the hosts accept a write and that all of them read it.
func (s *Scenario) WantQuorum(hosts ...*cluster.Host) {
	s.Helper()
	value := fmt.Sprint("written at ", time.Now())
	hosts[0].Put("key", value)
	for _, h := range hosts {
		s.WantKey(h, value)
	}
}

// WantTexts checks the exit status of a run, and that its output contains these texts in any order.
func (s *Scenario) WantTexts(r cluster.Result, code int, texts ...string) {
	s.Helper()
	said := strings.ReplaceAll(r.Stdout+r.Stderr, `\"`, `"`)
	if r.Code != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		s.Fatalf("want exit code %d and %q: %s", code, texts, r)
	}
}
