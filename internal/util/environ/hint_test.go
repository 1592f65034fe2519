package environ

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestInFile(t *testing.T) {
	const want = "(flags are set in /etc/elastic-etcd/elastic-etcd.conf: ELASTIC_ETCD_CLUSTER_SIZE, ELASTIC_ETCD_ENDPOINTS) pass --cluster-size or --endpoints"
	if got := InFile(advice.Text("pass --cluster-size or --endpoints").Naming("cluster-size", "endpoints", "cluster-size")); got.String() != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := InFile(advice.Of("run: `mv -v /data -name`")); got.String() != "run: mv -v /data -name" {
		t.Errorf("a hint without flags became %q", got)
	}
}
