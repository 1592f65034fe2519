package patroni

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestClientCheckBesideACluster has the mistakes of a node that is added to a Patroni cluster. Its etcd 3.4 serves gRPC at
// the peer port too.
func TestClientCheckBesideACluster(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	h := lab.Host("3.4")
	h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h))...)
	lab.WaitHealthy(1, h)
	for _, key := range []string{"/db/a/initialize", "/service/pg/initialize"} {
		if _, err := h.Client().Put(t.Context(), key, "7"); err != nil {
			t.Fatal(err)
		}
	}

	address := func(url string) string { return strings.TrimPrefix(url, "http://") }
	section := "etcd3: {hosts: '" + address(h.ClientURL()) + "'}\n"
	for _, c := range []struct{ scope, config, want string }{
		{"pg", section, ""},
		{"pg", section + "namespace: /db/", `:4: there are no keys below "/db/pg/", so this node would become the primary of a new cluster, beside the one in "/service/pg/"`},
		{"gp", section, `:1: there are no keys below "/service/gp/"`},
		{"pg", "etcd3: {hosts: '" + address(lab.DeadURL()) + "," + address(h.ClientURL()) + "'}", "use the current ones: " + h.ClientURL()},
		{"pg", "etcd3: {hosts: '" + address(h.PeerURL()) + "'}", "is etcd's peer port"},
	} {
		r := lab.ElasticRun(cluster.Command{Args: []string{
			"client", "check", writeConfig(t, lab, c.scope, c.config), "-o=json",
			"--patroni-version=4.1.1", "--run-as=" + strconv.Itoa(os.Geteuid()),
		}})
		if got := findingsIn(t, r); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("scope %s, %s: got the findings %q, want %q", c.scope, c.config, got, c.want)
		}
	}
}

// findingsIn returns a line for each finding of client check -o json. Each must have a hint.
func findingsIn(t *testing.T, r cluster.Result) (lines string) {
	t.Helper()
	type finding struct{ Place, Text, Hint string }
	var report struct {
		Problem  *finding
		Warnings []finding
	}
	if err := json.Unmarshal([]byte(r.Stdout), &report); err != nil {
		t.Fatalf("got %s, want JSON: %v", r, err)
	}

	findings := report.Warnings
	if report.Problem != nil {
		findings = append(findings, *report.Problem)
	}
	for _, f := range findings {
		if f.Hint == "" {
			t.Errorf("got the finding %q, want it with a hint", f.Text)
		}
		lines += f.Place + ": " + f.Text + "; " + f.Hint + "\n"
	}
	return lines
}
