package generator

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// graphOf reads lines like "etcd.service RequiredBy=a.service,b.service". Units are loaded and active
// unless their line says otherwise.
func graphOf(text string) *unitGraph {
	return &unitGraph{known: map[string]properties{}, read: func(unit string) (properties, error) {
		p := properties{"ActiveState": "active", "LoadState": "loaded", "Names": []string{unit}}
		for line := range strings.Lines(text) {
			words := strings.Fields(line)
			for _, word := range words[1:] {
				name, value, _ := strings.Cut(word, "=")
				switch {
				case words[0] != unit:
				case name == "unreadable":
					return nil, errors.New("no answer")
				case strings.HasSuffix(name, "State"):
					p[name] = value
				default:
					p[name] = strings.Split(value, ",")
				}
			}
		}

		return p, nil
	}}
}

func TestDependents(t *testing.T) {
	const required = "etcd.service RequiredBy=a.service "
	for name, c := range map[string]struct{ units, running, causes, prerequisites string }{
		"none": {units: "etcd.service WantedBy=a.service Requires=pre.service After=pre.service\npre.service ActiveState=inactive"},
		"each kind": {
			"etcd.service RequiredBy=a.service RequisiteOf=b.service BoundBy=c.service ConsistsOf=d@15-main.service PropagatesStopTo=e.service",
			"a.service b.service c.service d@15-main.service e.service",
			"a.service:Requires b.service:Requisite c.service:BindsTo d@15-main.service:PartOf e.service:StopPropagatedFrom", ""},
		"through a target, with a cycle": {
			"etcd.service RequiredBy=db.target\ndb.target ConsistsOf=a.service\na.service RequiredBy=db.target,etcd.service,b.service",
			"a.service b.service", "db.target:Requires", ""},
		"only a target and a timer":   {units: "etcd.service RequiredBy=multi-user.target,a.timer"},
		"through a unit that is down": {units: required + "\na.service ActiveState=failed RequiredBy=b.service"},
		"our own":                     {units: "etcd.service BoundBy=elastic-etcd-promote-etcd.service"},
		"only a step of etcd's start": {units: "etcd.service ConsistsOf=pre.service Wants=pre.service After=pre.service"},
		"beside such a step":          {required + "ConsistsOf=pre.service Wants=pre.service After=pre.service", "a.service", "a.service:Requires", "pre.service"},
		"beside our oneshot service": {
			required + "Requires=elastic-etcd.service,data.mount After=elastic-etcd.service,data.mount\nelastic-etcd.service ActiveState=inactive",
			"a.service", "a.service:Requires", "elastic-etcd.service"},
		"beside units that a start does not need": {
			required + "Wants=network-online.target,gone.service,later.service After=network-online.target,gone.service\n" +
				"network-online.target ActiveState=inactive\nlater.service ActiveState=inactive\ngone.service ActiveState=inactive LoadState=not-found",
			"a.service", "a.service:Requires", ""},
	} {
		d := graphOf(c.units).dependentsOf("etcd.service")
		var causes []string
		for _, cause := range d.Causes {
			causes = append(causes, cause.Unit+":"+cause.Setting)
		}
		got, want := fmt.Sprint(d.Running, causes, d.Prerequisites), fmt.Sprintf("[%s] [%s] [%s]", c.running, c.causes, c.prerequisites)
		if got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
		if spares := d.jobMode() == "ignore-requirements"; spares != (c.running != "") || d.SurviveRestart() != (c.prerequisites == "") {
			t.Errorf("%s: mode %s, SurviveRestart %t", name, d.jobMode(), d.SurviveRestart())
		}
	}
}

func TestDependentsUnreadable(t *testing.T) {
	g := graphOf("etcd.service RequiredBy=a.service,b.service\na.service unreadable")
	if g.dependentsOf("etcd.service"); g.err == nil {
		t.Error("a later answer has hidden the error")
	}
}

func TestStoppedDependents(t *testing.T) {
	g := graphOf(`etcd.service RequiredBy=a.service,off.service,up.service BoundBy=b.service WantedBy=c.service
a.service ActiveState=inactive UnitFileState=enabled ConsistsOf=part.service,etcd.service
part.service ActiveState=inactive UnitFileState=enabled
b.service ActiveState=failed UnitFileState=enabled
c.service ActiveState=inactive UnitFileState=enabled
off.service ActiveState=inactive UnitFileState=disabled
up.service UnitFileState=enabled`)
	if got, want := strings.Join(g.dependentsOf("etcd.service").Stopped, " "), "a.service b.service part.service"; got != want {
		t.Errorf("Stopped = %q, want %q", got, want)
	}
}
