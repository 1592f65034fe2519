package clusterconfexec

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

func TestSetAndUnsetRemoveInheritedValues(t *testing.T) {
	m := newMember(t)
	values := clusterconf.Values{clusterconf.Quota: "8000000000", "ETCD_LOG_LEVEL": "warn", "ETCD_MAX_WALS": "8"}
	must(t, m.file.SaveInherited(clusterconf.Inheritance{Values: values, Listeners: clusterconf.Listeners{V2: true}}))
	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))

	must(t, m.do(rollout.Task{Verb: rollout.StoreSettings, Generation: 1, Settings: m.record(1).Values.Text(), Unset: "ETCD_ENABLE_V2 ETCD_LOG_LEVEL"}))

	want := []clusterconf.Name{"ETCD_MAX_WALS"}
	if rest, err := m.file.Inherited(); !slices.Equal(rest.Names(), want) {
		t.Errorf("inherited settings = %v (%v), want %v", rest.Names(), err, want)
	}
}

func TestCheckKeepsV2APIWithKeys(t *testing.T) {
	for name, c := range map[string]struct {
		probe     error
		isRefused bool
	}{
		"it has keys":      {nil, true},
		"it is not served": {errors.New("404"), false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			m.World.Parts.Settings.Cluster.Inherited.Listeners.V2 = true
			m.Fail(hosttest.Probe(serving.V2), c.probe)
			task := raiseQuota
			task.Unset = string(clusterconf.V2API)

			_, err := m.Check(t.Context(), task)

			if isRefused := strings.Contains(fmt.Sprint(err), "the v2 API still has keys"); isRefused != c.isRefused {
				t.Errorf("refused = %t (%v), want %t", isRefused, err, c.isRefused)
			}
		})
	}
}
