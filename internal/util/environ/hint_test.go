package environ

import "testing"

func TestInFile(t *testing.T) {
	const want = "(flags are set in /etc/elastic-etcd/elastic-etcd.conf: ELASTIC_ETCD_CLUSTER_SIZE, ELASTIC_ETCD_ENDPOINTS) pass --cluster-size or --endpoints"
	if got := InFile("pass --cluster-size or --endpoints", []string{"cluster-size", "endpoints", "cluster-size"}); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := InFile("run: mv -v /data -name", nil); got != "run: mv -v /data -name" {
		t.Errorf("a hint without flags became %q", got)
	}
}
