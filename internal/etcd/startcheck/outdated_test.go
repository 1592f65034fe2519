package startcheck

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// Unlike later versions, etcd 3.3 starts with a setting that is both a flag and a variable.
func TestEtcd33OnlyGetsAWarning(t *testing.T) {
	u := generator.Unit{Command: []string{"/usr/bin/etcd", "--name=n1"}, Environment: map[string]string{"ETCD_NAME": "n1"}}
	got := Of(u, etcdconf.OfUnit(u, "")).Check(t.Context(), Program{Version: joiner.Version{Major: 3, Minor: 3}})
	if len(got) != 1 || !got[0].Advisory || !got[0].Uncertain || !strings.Contains(got[0].Text, "docs/move.md") {
		t.Errorf("Check() = %+v, want only a warning that names docs/move.md", got)
	}
}

func TestReplacedEtcd33GetsNoWarning(t *testing.T) {
	u := generator.Unit{Command: []string{"/usr/bin/etcd"}}
	replaced := Program{Version: joiner.Version{Major: 3, Minor: 3}, IsReplaced: true}
	if got := Of(u, etcdconf.OfUnit(u, "")).Check(t.Context(), replaced); len(got) != 0 {
		t.Errorf("Check() = %+v, want no problem", got)
	}
}
