package etcdunit

// A unit has two sets of settings for etcd. Those of the last start are what systemd reports, because the drop-in of
// the last decision overrides the unit's own lines until the next boot. For the next start, the unit's own
// lines decide the member's name, directories and URLs again. The two differ after an edit, so each reader has to
// choose:
//
//	Next, NextWith   to decide or predict a start
//	LastOrNext       to learn how etcd has been running
//	Current          to observe this host, or to prepare its data
//	OfMember         to act for this host's member

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// Start is a unit with what it sets for etcd at one start.
type Start struct {
	*Target
	Etcd etcdconf.Config

	// These are only for Write.
	NoProxy       string        // the value of NO_PROXY: see PlanProxy
	ReloadTimeout time.Duration // how long a reload may be retried
}

// readStarts reads etcd's settings from the unit.
func (t *Target) readStarts() {
	t.next = etcdconf.OfUnit(etcdconf.WithOwnVariables(t.Unit), t.ownEnvFile())

	t.last = nil
	isDecision := func(path string) bool { return filepath.Base(path) == generator.DropInName }
	if t.Unit.MainPID != 0 || slices.ContainsFunc(t.Unit.DropIns, isDecision) {
		t.last = new(etcdconf.OfUnit(t.Unit, t.EnvFile))
	}
}

// ownEnvFile returns the file that has the variables of a decision if a drop-in is not enough.
func (t *Target) ownEnvFile() string { return cmp.Or(t.EnvFile, generator.RuntimeFile(t.Name, ".env")) }

// Next returns the next start.
func (t *Target) Next() *Start { return &Start{Target: t, Etcd: t.next} }

// NextWith returns the next start once the generator has added the files of conf, which may be nil. It reads the
// unit's files again. The result shares the connection of t.
func (t *Target) NextWith(conf *conffile.Config) *Start {
	next := *t
	if conf != nil {
		next.Unit = conf.AddTo(t.Unit)
	}
	next.readStarts()
	return next.Next()
}

// LastOrNext returns the last start or, if that is unknown, the next one.
func (t *Target) LastOrNext() *Start {
	if t.last == nil {
		return t.Next()
	}
	return &Start{Target: t, Etcd: *t.last}
}

// Current returns the last start while its etcd runs, and otherwise the next one.
func (t *Target) Current() *Start {
	if t.isStopped() {
		return t.Next()
	}
	return t.LastOrNext()
}

// OfMember returns the start that says which member this host is, even if the unit has been edited since etcd stopped.
// For a stopped etcd, it takes the last decision only from the drop-in, and not from the environment file.
func (t *Target) OfMember() *Start {
	if t.isStopped() && t.last != nil {
		return &Start{Target: t, Etcd: etcdconf.OfUnit(t.Unit, t.ownEnvFile())}
	}
	return t.LastOrNext()
}

func (t *Target) isStopped() bool { return t.Manager != nil && t.Unit.MainPID == 0 }
