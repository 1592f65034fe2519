package statedir

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
)

func TestInheritedSample(t *testing.T) {
	file := ClusterSettings(filepath.Join(t.TempDir(), "etcd.service.settings"))
	sample, err := os.ReadFile("testdata/inherited-1.json")
	if err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(file.inheritedFile(), sample, 0o644); err != nil {
		t.Fatal(err)
	}

	metrics := clusterconf.Port{Port: 2381, TLS: true, Network: true, Loopback: true}
	want := clusterconf.Inheritance{
		Values:    clusterconf.Values{clusterconf.Quota: "8000000000"},
		Listeners: clusterconf.Listeners{Loopback: true, Metrics: metrics, V2: true, Gateway: clusterconf.On},
	}
	if got, err := file.Inherited(); !reflect.DeepEqual(got, want) {
		t.Errorf("sample = %+v (%v), want %+v", got, err, want)
	}
}
