package generator

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Dependents describes the running units to which systemd propagates a stop or a restart of a unit.
type Dependents struct {
	Unit  string
	Names []string // the name and the aliases of Unit
	// Running lists the services, scopes and mounts that depend on Unit, directly or indirectly. It
	// excludes the units of elastic-etcd, and the Prerequisites.
	Running []string
	// Stopped lists the enabled services that stop together with Unit, and are down. A start of Unit does not start them.
	Stopped []string
	// Causes are the direct dependencies on Unit through which the Running units are affected.
	Causes []Dependency
	// Prerequisites are the units that systemd runs between the stop and the start of Unit, such as a
	// required oneshot service. It is only set if Running is not empty.
	Prerequisites []string

	down bool // Unit is inactive or has failed
}

// Dependency is a setting that makes one unit stop when another stops.
type Dependency struct {
	Unit    string   // the dependent unit
	Setting string   // such as Requires
	Files   []string // the unit files and drop-ins that may have the setting
}

// propagations pairs each property that lists the dependents of a unit with the setting by which a
// dependent gets into that list.
var propagations = []struct{ property, setting string }{
	{"RequiredBy", "Requires"},
	{"RequisiteOf", "Requisite"},
	{"BoundBy", "BindsTo"},
	{"ConsistsOf", "PartOf"},
	{"PropagatesStopTo", "StopPropagatedFrom"}, // systemd 249 and later
}

// The job modes of systemd. A job that ignores requirements affects no other unit: it neither stops the
// dependents, nor starts what the unit itself requires. Ordering dependencies still apply.
const (
	modeReplace            = "replace"
	modeIgnoreRequirements = "ignore-requirements"
)

// SurviveRestart reports whether Manager.Restart leaves the dependents running. That is impossible if the
// unit has prerequisites, because no job mode starts the prerequisites without also restarting the
// dependents.
func (d Dependents) SurviveRestart() bool { return len(d.Prerequisites) == 0 }

// jobMode returns the mode for a stop or a restart that leaves the dependents running.
func (d Dependents) jobMode() string {
	if len(d.Running) == 0 {
		return modeReplace
	}
	return modeIgnoreRequirements
}

// Dependents asks systemd which running units depend on a unit.
func (m *Manager) Dependents(ctx context.Context, unit string) (Dependents, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	units := unitGraph{
		known: map[string]properties{},
		read: func(name string) (properties, error) {
			return m.conn.GetUnitPropertiesContext(ctx, name)
		},
	}

	d := units.dependentsOf(unit)
	if units.err != nil {
		return Dependents{}, fmt.Errorf("ask systemd which units depend on %s: %w", unit, units.err)
	}

	// A oneshot service is usually down because it has finished.
	d.Stopped = slices.DeleteFunc(d.Stopped, func(name string) bool {
		service, _ := m.conn.GetUnitTypePropertiesContext(ctx, name, "Service") // without them, it is listed
		return service["Type"] == "oneshot" && service["RemainAfterExit"] == false
	})
	return d, nil
}

// properties are the D-Bus properties of a unit.
type properties map[string]any

func (p properties) list(name string) []string {
	list, _ := p[name].([]string)
	return slices.Sorted(slices.Values(list))
}

func (p properties) isDown() bool {
	return p["ActiveState"] == "inactive" || p["ActiveState"] == "failed"
}

func (p properties) files() []string {
	dropIns := p.list("DropInPaths")
	if fragment, _ := p["FragmentPath"].(string); fragment != "" {
		return append([]string{fragment}, dropIns...)
	}
	return dropIns
}

// unitGraph caches the properties of units, and keeps the first error from reading them.
type unitGraph struct {
	read  func(unit string) (properties, error)
	known map[string]properties
	err   error
}

func (g *unitGraph) get(unit string) properties {
	if _, known := g.known[unit]; !known && g.err == nil {
		g.known[unit], g.err = g.read(unit)
	}
	return g.known[unit]
}

func (g *unitGraph) dependentsOf(unit string) Dependents {
	own := g.get(unit)
	d := Dependents{Unit: unit, Names: own.list("Names"), down: own.isDown(), Stopped: g.stoppedDependents(unit)}
	earlier := startedBefore(own)
	var allReached []string
	for _, p := range propagations {
		for _, direct := range own.list(p.property) {
			reached := g.appendAffected(direct, slices.Clone(d.Names))[len(d.Names):]
			allReached = append(allReached, reached...)
			running := slices.DeleteFunc(reached, func(u string) bool { return !runsWorkload(u) || slices.Contains(earlier, u) })
			if len(running) == 0 {
				continue
			}
			cause := Dependency{Unit: direct, Setting: p.setting, Files: g.get(direct).files()}
			if p.property == "PropagatesStopTo" { // either of the two units may declare this dependency
				cause.Files = append(cause.Files, own.files()...)
			}
			d.Running = append(d.Running, running...)
			d.Causes = append(d.Causes, cause)
		}
	}

	if len(d.Running) == 0 {
		return d
	}

	d.Running = slices.Compact(slices.Sorted(slices.Values(d.Running)))
	for _, other := range earlier {
		if slices.Contains(allReached, other) || g.wouldStart(own, other) {
			d.Prerequisites = append(d.Prerequisites, other)
		}
	}

	return d
}

func (g *unitGraph) stoppedDependents(unit string) (stopped []string) {
	reached := []string{unit}
	for i := 0; i < len(reached); i++ {
		for _, p := range propagations {
			isOld := func(u string) bool { return slices.Contains(reached, u) || strings.HasPrefix(u, "elastic-etcd") }
			reached = append(reached, slices.DeleteFunc(g.get(reached[i]).list(p.property), isOld)...)
		}
	}

	for _, other := range reached[1:] {
		p := g.get(other)
		if strings.HasSuffix(other, ".service") && p.isDown() && p["UnitFileState"] == "enabled" {
			stopped = append(stopped, other)
		}
	}
	return slices.Sorted(slices.Values(stopped))
}

// appendAffected appends a unit, and all units that stop with it, to seen. It skips inactive units,
// because systemd does not propagate a restart through them.
func (g *unitGraph) appendAffected(unit string, seen []string) []string {
	if strings.HasPrefix(unit, "elastic-etcd") || slices.Contains(seen, unit) || g.get(unit).isDown() {
		return seen
	}
	seen = append(seen, unit)
	for _, p := range propagations {
		for _, next := range g.get(unit).list(p.property) {
			seen = g.appendAffected(next, seen)
		}
	}
	return seen
}

// runsWorkload reports whether restarting a unit interrupts anything. Restarting a target or a timer does not.
func runsWorkload(unit string) bool {
	return slices.Contains([]string{".service", ".scope", ".mount"}, filepath.Ext(unit))
}

// startedBefore returns the units that systemd pulls in, and waits for, when it starts the unit with these
// properties.
func startedBefore(p properties) []string {
	pulledIn := slices.Concat(p.list("Requires"), p.list("BindsTo"), p.list("Wants"))
	return slices.DeleteFunc(p.list("After"), func(unit string) bool { return !slices.Contains(pulledIn, unit) })
}

// wouldStart reports whether the next start of a unit would also start the unit named other. The parameter own holds
// the properties of the first unit. A target that is only wanted, such as network-online.target, is ignored because it
// matters only at boot.
func (g *unitGraph) wouldStart(own properties, other string) bool {
	required := slices.Contains(slices.Concat(own.list("Requires"), own.list("BindsTo")), other)
	if !required && !runsWorkload(other) {
		return false
	}
	return g.get(other).isDown() && g.get(other)["LoadState"] == "loaded"
}
