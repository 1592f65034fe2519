package clusterconf

import (
	"os"
	"reflect"
	"testing"
)

func TestEffectOf(t *testing.T) {
	record := Record{Generation: 2, Values: Values{Quota: "3000000000", ElectionTimeout: "2000"}}
	running := Process{IsUp: true, Started: 5}
	restarted := Process{IsUp: true, Started: 6, Quota: 3e9}
	withoutMetrics := Process{IsUp: true}
	fromCluster := HostValue{Value: "2000", Source: FromCluster}
	fromHost := HostValue{Value: "2000", Source: FromHost}

	for name, c := range map[string]struct {
		setting Name
		own     HostValue
		process Process
		want    Effect
	}{
		"a current report":            {ElectionTimeout, fromCluster, running, InEffect},
		"a stale report":              {ElectionTimeout, fromCluster, restarted, Outdated},
		"etcd confirms its quota":     {Quota, HostValue{}, restarted, InEffect},
		"only the host has checked":   {ElectionTimeout, fromCluster, withoutMetrics, InEffect},
		"the host has the same value": {ElectionTimeout, fromHost, running, InEffect},
		"only its file says so":       {ElectionTimeout, fromHost, withoutMetrics, Unconfirmed},
		"it has missed an unset":      {"ELASTIC_ETCD_DEFRAG", HostValue{Value: "no", Source: FromMembers}, Process{}, Inherited},
	} {
		t.Run(name, func(t *testing.T) {
			report := Report{Generation: 2, Started: 5, Settings: map[Name]HostValue{c.setting: c.own}}

			if got := record.EffectOf(c.setting, report, c.process); got != c.want {
				t.Errorf("effect = %s, want %s", got, c.want)
			}
		})
	}
}

func TestFreshnessOfTheSamples(t *testing.T) {
	for file, want := range map[string]Freshness{"report-1.json": Unverifiable, "report-1-started.json": Current} {
		sample, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}

		report := VerifyReports(oldKey, cluster, map[string][]byte{ReportKey(1): sample})[1]
		if got := report.FreshnessFor(Process{IsUp: true, Started: 1798302688660}); got != want {
			t.Errorf("freshness of %s = %s, want %s", file, got, want)
		}
	}
}

func TestSamplesOfHostsThatBootstrap(t *testing.T) {
	for file, want := range map[string]Report{
		"report-1-hook.json":       {Cluster: cluster, Member: 1, WhenEmpty: true, HasHook: true},
		"report-1-bootstraps.json": {Cluster: cluster, Member: 1, WhenEmpty: true, Bootstraps: new(true)},
	} {
		sample, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}

		got := VerifyReports(oldKey, cluster, map[string][]byte{ReportKey(1): sample})[1]
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %+v, want %+v", file, got, want)
		}
	}
}
