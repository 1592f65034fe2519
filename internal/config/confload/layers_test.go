package confload

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// layers returns those of a command without flags.
func (h memberHost) layers() Layers {
	h.t.Helper()
	conf, err := conffile.Read(h.root)
	if err != nil {
		h.t.Fatal(err)
	}
	return Layers{Root: h.root, Flags: Flags{Options: settings.Defaults(h.root)}, Config: conf}
}

func TestOrigins(t *testing.T) {
	h := hostWith(t, "ELASTIC_ETCD_LEARNER=never\nELASTIC_ETCD_TIMEOUT=1h", clusterconf.Values{clusterconf.Timeout: "2h", clusterconf.DeadAfter: "2m"})
	h.write("proc/cmdline", "elastic_etcd.learner=always elastic_etcd.auth=no")
	layers := h.layers()
	layers.Env = conffile.Layer{Origin: conffile.FromUnit, Vars: environ.Vars{"ELASTIC_ETCD_AUTH=yes", "ELASTIC_ETCD_NAME=unit"}}
	layers.Flags.Set = []string{"name"}

	got, err := layers.Merge()
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]conffile.Origin{
		"name":       conffile.FromCommand,
		"auth":       conffile.FromUnit,
		"learner":    conffile.FromKernel,
		"timeout":    conffile.FromFiles,
		"dead-after": conffile.FromCluster,
	}
	if !maps.Equal(got.Origins, want) {
		t.Errorf("origins = %v, want %v", got.Origins, want)
	}
}

func TestNextStartReloadsTheFiles(t *testing.T) {
	const later = "etc/elastic-etcd/elastic-etcd.conf.d/later.conf"
	h := hostWith(t, "ELASTIC_ETCD_NAME=n1\nELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1", nil)
	layers := h.layers()

	t.Run("a new value", func(t *testing.T) {
		h.write(later, "ELASTIC_ETCD_TIMEOUT=1h\n")
		next, err := layers.NextStart(t.Context(), unitWith().Target)
		if err != nil {
			t.Fatal(err)
		}
		if next.Timeout != time.Hour {
			t.Errorf("timeout = %s, want 1h", next.Timeout)
		}
	})

	t.Run("a new mistake", func(t *testing.T) {
		h.write(later, "foo\n")
		if _, err := layers.NextStart(t.Context(), unitWith().Target); !errors.Is(err, ErrMistakes) {
			t.Errorf("error = %v, want ErrMistakes", err)
		}
	})
}
