package generator

import (
	"slices"
	"strconv"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// priorityName is the name of the drop-in that --priority=yes adds.
const priorityName = "10-elastic-etcd-priority.conf"

// etcdNice is etcd's nice value. It leaves higher priorities for watchdogs and similar processes.
const etcdNice = -10

// permissions records which priorities the kernel allows a child of systemd to set.
type permissions struct{ maySetNice, maySetIOPriority bool }

// These patterns match the lines with which a unit sets its own priority for a resource.
var (
	ownCPUPriority    = lazyregexp.New(`(?m)^\s*(Nice|CPUWeight|CPUShares|CPUSchedulingPolicy)\s*=`)
	ownIOPriority     = lazyregexp.New(`(?m)^\s*(IOSchedulingClass|IOSchedulingPriority|IOWeight|BlockIOWeight)\s*=`)
	ownMemoryPriority = lazyregexp.New(`(?m)^\s*OOMScoreAdjust\s*=`)
)

// priorities returns the settings that give etcd priority over other processes. The parameter texts holds the contents
// of the unit file and of its drop-ins. If these contain any setting for a resource, that resource is left alone,
// because a weight would take precedence over the unit's own Nice=.
//
// No setting may prevent etcd from starting. If systemd is not allowed to set a weight or OOMScoreAdjust=,
// it only logs that. But it can fail the start because of Nice= or the I/O class, so these two are only
// added if they are permitted.
//
// MemoryLow= is not set because it has no effect unless the parent slice sets it too. The realtime I/O
// class is not used because a defragmentation could then starve a database on the same disk.
func priorities(may permissions, texts [][]byte) (options []*unit.UnitOption) {
	add := func(name, value string) { options = append(options, unit.NewUnitOption("Service", name, value)) }
	if !slices.ContainsFunc(texts, ownCPUPriority().Match) {
		add("CPUWeight", "1000")
		if may.maySetNice {
			add("Nice", strconv.Itoa(etcdNice))
		}
	}

	if !slices.ContainsFunc(texts, ownIOPriority().Match) {
		add("IOWeight", "1000")
		if may.maySetIOPriority {
			add("IOSchedulingClass", "best-effort")
			add("IOSchedulingPriority", "0")
		}
	}

	if !slices.ContainsFunc(texts, ownMemoryPriority().Match) {
		add("OOMScoreAdjust", "-900") // with -1000, the kernel would kill everything else before a leaking etcd
	}

	return options
}

// writePriorityDropIn writes the priority drop-in if the configuration asks for it. The parameter file is the path of
// the unit file. The permissions are probed at each boot, because the same image may later run in a container.
func (r generatorRun) writePriorityDropIn(file string) error {
	if !strings.EqualFold(r.setting("priority"), "yes") {
		return nil
	}
	options := priorities(probePermissions(), r.host.unitTexts(r.unit, file))
	if len(options) == 0 {
		return nil
	}
	content, err := serialize(r.source(), options)
	if err == nil {
		_, err = Write(DropInPath(r.outputDir, r.unit, priorityName), content, 0o644)
	}
	return err
}
