package patroni

import (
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
		{"pg", section + "namespace: /db/", `:4: warning: there are no keys below "/db/pg/", so this node would become the primary of a new cluster, beside the one in "/service/pg/"`},
		{"gp", section, `:1: warning: there are no keys below "/service/gp/"`},
		{"pg", "etcd3: {hosts: '" + address(lab.DeadURL()) + "," + address(h.ClientURL()) + "'}", "use the current ones: " + h.ClientURL()},
		{"pg", "etcd3: {hosts: '" + address(h.PeerURL()) + "'}", "is etcd's peer port"},
	} {
		r := lab.ElasticRun(cluster.Command{
			Args: []string{"client", "check", writeConfig(t, lab, c.scope, c.config), "--patroni-version=4.1.1", "--run-as=" + strconv.Itoa(os.Geteuid())}})
		if !strings.Contains(r.Stdout, c.want) || strings.Contains(r.Stdout, "what to do") != (c.want != "") {
			t.Errorf("scope %s, %s: want %q, got %s", c.scope, c.config, c.want, r)
		}
	}
}
