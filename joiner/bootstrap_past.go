package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Past is what shows, outside of the data directory, that a host without data has had a cluster.
type Past struct {
	Record    string `json:"record,omitempty"`    // the file that records the host's membership
	Directory string `json:"directory,omitempty"` // its directory for snapshots, if that has any
	Bucket    string `json:"bucket,omitempty"`    // its bucket for snapshots, if that has any
	// Unread explains why the directory or the bucket could not be listed. It then counts as one with snapshots.
	Unread string `json:"unread,omitempty"`
}

// HasPast reports whether this host may have had a cluster, so that it does not bootstrap one from a list.
func (o Observation) HasPast() bool { return o.PastText() != "" }

// PastText says why this host may have had a cluster. It is "" if nothing shows that, or after a fresh start.
func (o Observation) PastText() string {
	switch past, r := o.Past, o.Disk.Record; {
	case o.Disk.PermitsFreshStart():
		return ""
	case r != nil && r.ForRestore:
		return "it has given up its data for a restore"
	case past.Record != "":
		return fmt.Sprintf("%q records that it has been a member", past.Record)
	case r != nil && r.Spent:
		return "its bootstrap record shows that its etcd may have run"
	case past.Directory != "":
		return fmt.Sprintf("%q has snapshots", past.Directory)
	case past.Bucket != "":
		return past.Bucket + " has snapshots"
	case past.Unread != "":
		return "it may have snapshots: " + past.Unread
	}
	return ""
}

// checkNoPast keeps a host that has had a cluster from bootstrapping an empty one, which clients would take for theirs.
func (b bootstrapping) checkNoPast() *Plan {
	if !b.o.HasPast() {
		return nil
	}
	return wait(InitialMemberHasPast,
		fmt.Sprintf("%s: this host has no data, and does not bootstrap an empty cluster, because %s",
			b.list.source, b.o.PastText()),
		advice.Of("start the other members, and this host joins them; %s", b.p.IfAllDataIsLost()))
}

// IfAllDataIsLost returns the two ways out for a host whose past keeps it from bootstrapping.
func (p Policy) IfAllDataIsLost() advice.Advice {
	return advice.Of("if all hosts have lost their data, to see how to restore it, run: `elastic-etcd status`; "+
		"to start with an empty cluster instead, run on each host: %s",
		p.FreshStartLine().On(advice.EachHost).If(advice.FreshStart))
}

// FreshStartLine returns the command that writes the permit of a fresh start.
func (p Policy) FreshStartLine() advice.Advice {
	return advice.Of("`%s`", p.FreshStartCommand())
}

// FreshStartCommand is FreshStartLine as a part of a longer line.
func (p Policy) FreshStartCommand() advice.Shell {
	const command = "elastic-etcd repair --fresh-start --yes"
	if p.Unit != "" {
		return command + p.unitFlag()
	}

	dirs := []string{"--data-dir=" + p.DataDir} // nothing records the settings of a host without a unit
	if p.WALDir != "" {
		dirs = append(dirs, "--wal-dir="+p.WALDir)
	}
	return command + " " + advice.Args(dirs...)
}

// PermitsFreshStart reports whether the operator has allowed this host to bootstrap from its list despite its past. The
// permit is part of the bootstrap record, so it ends as soon as this host's etcd has taken part in a cluster.
func (d Disk) PermitsFreshStart() bool {
	r := d.Record
	return r != nil && r.FreshStart && (!r.Spent || d.Unused || d.Unformed)
}

// DecideFreshStart returns the plan of repair --fresh-start. StepRecord means that the permit is to be written. That
// needs no answer from other hosts, because the start still joins a cluster that answers, and needs all proofs.
func DecideFreshStart(p Policy, d Disk) Plan {
	switch {
	case d.Unmounted != nil:
		return *d.Unmounted.refusal()
	case d.State != DiskFresh:
		return *refuse(DataStale,
			fmt.Sprintf("nothing is changed: a fresh start needs an empty data directory, but %q has data", p.DataDir),
			advice.Of("only if you want to give up that data, stop etcd and move it away: %s",
				p.moveAway("old").If(advice.AsStated)))
	case d.Moved != nil:
		return *d.Moved.refusal(p)
	case !p.Consents:
		return *refuse(RepairUnasked,
			"this would let the listed hosts bootstrap an empty cluster, although they have had one: "+
				"nothing is changed without --yes",
			advice.Of("to do that, run on each host: %s", p.FreshStartLine().On(advice.EachHost).If(advice.FreshStart)))
	}
	return Plan{Step: StepRecord, Reason: Repair, Text: "permitting a fresh start in " + p.DataDir}
}

// FreshStartPermitted returns the last plan of a host that has carried out the StepRecord of DecideFreshStart.
func FreshStartPermitted(p Policy) Plan {
	text := "this host bootstraps an empty cluster once all listed hosts are ready for that; " +
		"its snapshots stay where they are"
	if p.Unit == "" {
		text += "; now start etcd through elastic-etcd, or restart it if it is waiting"
	}
	return *finish(RepairDone, text)
}

// WithFreshStart returns the bootstrap record with the permit of a fresh start. It keeps unused tokens, because another
// host may have started etcd with one.
func (d Disk) WithFreshStart() (r BootstrapRecord) {
	if d.Record != nil && !d.Record.Spent {
		r = *d.Record
	}
	r.FreshStart = true
	return r
}
