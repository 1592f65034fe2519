package generator

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/coreos/go-systemd/v22/unit"
)

// priorityName is the drop-in of --priority=yes.
const priorityName = "10-elastic-etcd-priority.conf"

// etcdNice leaves room above etcd, for watchdogs and the like.
const etcdNice = -10

// permissions are the calls that the kernel lets a child of systemd make.
type permissions struct{ nice, ioPriority bool }

// These match the lines by which a unit has its own priority for a resource.
var (
	ownCPUPriority    = regexp.MustCompile(`(?m)^\s*(Nice|CPUWeight|CPUShares|CPUSchedulingPolicy)\s*=`)
	ownIOPriority     = regexp.MustCompile(`(?m)^\s*(IOSchedulingClass|IOSchedulingPriority|IOWeight|BlockIOWeight)\s*=`)
	ownMemoryPriority = regexp.MustCompile(`(?m)^\s*OOMScoreAdjust\s*=`)
)

// priorities returns the settings that prefer etcd to other processes. A resource for which the
// texts of its unit have any setting is left alone, because a weight would outdo the unit's Nice=.
//
// None may keep etcd down. systemd only logs a weight or an OOMScoreAdjust= that it may not set, but
// it can fail a start for Nice= and the I/O class. So these two need the permission.
//
// MemoryLow= is missing because it has no effect unless the slice above has it too. The realtime
// class of I/O would let a defragmentation starve a database on the same disk.
func priorities(may permissions, texts [][]byte) (options []*unit.UnitOption) {
	add := func(name, value string) { options = append(options, unit.NewUnitOption("Service", name, value)) }
	if !slices.ContainsFunc(texts, ownCPUPriority.Match) {
		add("CPUWeight", "1000")
		if may.nice {
			add("Nice", strconv.Itoa(etcdNice))
		}
	}
	if !slices.ContainsFunc(texts, ownIOPriority.Match) {
		add("IOWeight", "1000")
		if may.ioPriority {
			add("IOSchedulingClass", "best-effort")
			add("IOSchedulingPriority", "0")
		}
	}
	if !slices.ContainsFunc(texts, ownMemoryPriority.Match) {
		add("OOMScoreAdjust", "-900") // with -1000, an etcd that leaks would outlive all else
	}
	return options
}

// prioritize writes the drop-in for a unit with this file, if the configuration asks for it. It tries
// the permissions at each boot, because an image may move into a container.
func (j job) prioritize(file string) error {
	if j.setting("priority") != "yes" {
		return nil
	}
	options := priorities(tryPermissions(), j.host.unitTexts(j.unit, file))
	if len(options) == 0 {
		return nil
	}
	content, err := serialize(j.source(), options)
	if err == nil {
		_, err = Write(DropInPath(j.normal, j.unit, priorityName), content, 0o644)
	}
	return err
}
