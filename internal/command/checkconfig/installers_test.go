package checkconfig

import (
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestMayInstall(t *testing.T) {
	inactive := generator.State{Load: "loaded", Active: "inactive"}
	for _, c := range []struct {
		unit             string
		state            generator.State
		isPulledIn, want bool
	}{
		{"fetch.service", inactive, true, true},
		{"opt.mount", inactive, true, true},
		{"fetch.service", generator.State{Load: "loaded", Active: "active", Sub: "exited"}, true, false},
		{"part.service", generator.State{Load: "loaded", Active: "active"}, true, true},
		{"fetch.service", generator.State{Load: "loaded", Active: "activating"}, false, true},
		{"fetch.service", inactive, false, false},
		{"fetch.service", generator.State{Load: "not-found", Active: "inactive"}, true, false},
		{"sysinit.target", generator.State{Load: "loaded", Active: "active", Sub: "active"}, true, false},
		{"network-online.target", inactive, true, false},
		{"elastic-etcd-frequent.timer", inactive, true, false},
	} {
		etcd := generator.Unit{Parts: []string{"part.service"}}
		if c.isPulledIn {
			etcd.Needs = []string{c.unit}
		}
		if got := mayInstall(c.unit, c.state, etcd); got != c.want {
			t.Errorf("mayInstall(%s, %+v, %t) = %t, want %t", c.unit, c.state, c.isPulledIn, got, c.want)
		}
	}
}
