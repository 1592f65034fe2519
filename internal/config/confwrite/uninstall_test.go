package confwrite

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
)

func TestShutdownMasksAGeneratedUnit(t *testing.T) {
	host := conffile.Host{Config: &conffile.Config{}}
	host.Config.Unit = "etcd.service"
	for want, isGenerated := range map[string]bool{"disable": false, "mask": true} {
		got := ShutdownAdvice(host, isGenerated)[0].Command
		if want = "systemctl " + want + " --now etcd.service"; got != want {
			t.Errorf("the first command is %q, want %q", got, want)
		}
	}
}
