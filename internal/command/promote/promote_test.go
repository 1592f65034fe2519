package promote

import (
	"slices"
	"testing"
)

// TestEnvForUnitHasNoPassword checks that the environment of the unit that runs promote contains no password, because
// every user can read it.
func TestEnvForUnitHasNoPassword(t *testing.T) {
	got := envForUnit([]string{"ELASTIC_ETCD_USER=root:secret", "ELASTIC_ETCD_DISCOVERY_USER=u:secret", "ELASTIC_ETCD_PASSWORD=secret",
		"ELASTIC_ETCD_DISCOVERY_PASSWORD=secret", "ELASTIC_ETCD_PASSWORD_FILE=/f", "ELASTIC_ETCD_USER=root", "PATH=/bin",
		"ELASTIC_ETCD_DISCOVERY=https://discovery.example.org/token"})
	if want := []string{"ELASTIC_ETCD_PASSWORD_FILE=/f", "ELASTIC_ETCD_USER=root"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
