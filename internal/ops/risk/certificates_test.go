package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/host"
)

func TestExpiringFileIsNamed(t *testing.T) {
	f, tomorrow := healthy(3), noon.Add(day)
	f.Certificates = []host.Certificate{{File: "peer.pem", Expires: noon.Add(300 * day)}, {File: "ca.pem", IsCA: true, Expires: tomorrow}}
	if got := f.FirstExpiry(); !got.Equal(tomorrow) {
		t.Errorf("the first expiry is %s", got)
	}
	f.Status.Cluster.Members[0].Details.CertificateEnds = tomorrow
	if got := certificates(*f); len(got) != 1 || !strings.Contains(got[0].Text, `the CA in "ca.pem"`) {
		t.Errorf("got %+v, want only the CA", got)
	}
}
