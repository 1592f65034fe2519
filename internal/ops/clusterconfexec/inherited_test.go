package clusterconfexec

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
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
