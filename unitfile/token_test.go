package unitfile

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestDropInHidesOnlyTheToken(t *testing.T) {
	c := joiner.EtcdConfig{Name: "n1", InitialClusterToken: "https://discovery.example.org/0123"}
	got, err := Render(DropIn, c, Options{EnvironmentFile: "/run/etcd.env", HidesOnlyToken: true})
	if err != nil || strings.Contains(string(got), c.InitialClusterToken) {
		t.Errorf("the drop-in has the token, or the error %v:\n%s", err, got)
	}
	for _, want := range []string{"ETCD_NAME=n1", "EnvironmentFile=/run/etcd.env"} {
		if !strings.Contains(string(got), want) {
			t.Errorf("the drop-in lacks %s:\n%s", want, got)
		}
	}
}
