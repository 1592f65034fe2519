package remoterestore

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// CommandView is what the operator's command knows. The fields are read in this order.
type CommandView struct {
	// First is the Digest that this run has read first. A run writes a request only over that version, so that of two
	// commands that start together, the slower one follows the other's restore instead of repeating it.
	First  string
	Record Record
	Life   Life
	Offers []Offer // those that have not expired, the latest first

	// WantsOther reports that the command's arguments ask for another restore than the one in Record.
	WantsOther bool
	// Serves reports that the cluster in Record answers with a quorum.
	Serves bool
	// BeatsAgain reports that the heartbeat has changed during this run.
	BeatsAgain bool
}

// repeatWindow is how long after a restore the same command counts as a repetition. Later, the operator more likely wants to
// set the running cluster back, and must not be told that this has worked.
const repeatWindow = time.Hour

// CommandStep is what the operator's command does next.
type CommandStep int

// The steps of the command.
const (
	CommandWait     CommandStep = iota // for the reason in the text
	CommandRequest                     // ask for consent, and write a request for the offer
	CommandFollow                      // a restore is under way
	CommandWithdraw                    // end the request as Withdrawn
	CommandDone
	CommandRepeated // an earlier run has done what this one asks for
	CommandFailed
	CommandRunning // refuse, because a member answers
	CommandUnknown // refuse, because the record may hide a committed request
)

// CommandPlan is a step with its parameters.
type CommandPlan struct {
	Step  CommandStep
	Text  string
	Hint  string // for CommandWait
	Offer Offer  // for CommandRequest
}

// DecideCommand returns the next step of the operator's command.
func DecideCommand(v CommandView) CommandPlan {
	r := v.Record
	restoredMayRun := v.Life.Cluster() == r.Cluster && v.Life.Heartbeat.Alive()
	switch {
	case r.IsOpen():
		return v.follow()
	case r.Digest != v.First:
		return v.result()
	case r.State == Done && restoredMayRun:
		return v.afterRestore()
	case v.Life.Answers != "":
		return CommandPlan{Step: CommandRunning, Text: v.Life.Sign()}
	case v.Life.Sign() != "":
		return CommandPlan{Step: CommandWait, Text: v.Life.Sign()}
	case !v.Life.IsUsed():
		return CommandPlan{Step: CommandFailed, Text: "the token has neither a heartbeat nor a snapshot, so there is nothing to restore"}
	case MayHaveData(r, v.Life):
		return CommandPlan{
			Step: CommandUnknown,
			Text: fmt.Sprintf("%s cannot be verified, so a host may be restoring a snapshot already: %s", RequestName, r.Invalid),
		}
	}

	return v.chooseHost()
}

// afterRestore decides while the cluster of an earlier restore has a recent heartbeat. That alone does not show that it
// runs, because a heartbeat outlives its writer, and this may be the next disaster.
func (v CommandView) afterRestore() CommandPlan {
	r := v.Record
	answers := v.Life.Answers != ""
	restored := fmt.Sprintf("%s was restored on host %q as cluster %s", r.Snapshot.Describe(), r.Host.Name, r.Cluster)
	isRepeated := !v.WantsOther && r.Age < repeatWindow
	runs := v.Serves || (!answers && v.BeatsAgain)
	switch {
	case isRepeated && runs:
		return CommandPlan{Step: CommandRepeated, Text: fmt.Sprintf("%s %s ago, and that cluster runs; this command has changed nothing", restored, r.Age)}
	case answers:
		return CommandPlan{Step: CommandRunning, Text: fmt.Sprintf("%s %s ago, and %s", restored, r.Age, v.Life.Sign())}
	}
	return CommandPlan{Step: CommandWait, Text: restored + " earlier, and " + v.Life.Sign()}
}

// chooseHost picks a host that has seen the current request, and prefers one that keeps the users.
func (v CommandView) chooseHost() CommandPlan {
	current := filter.Keep(v.Offers, func(o Offer) bool { return o.After == v.Record.Digest })
	if len(current) > 0 {
		return CommandPlan{Step: CommandRequest, Offer: current[max(0, slices.IndexFunc(current, Offer.KeepsUsers))]}
	}

	text := "no host of the group offers to restore a snapshot"
	if h := v.Life.Heartbeat; h.IsReplica {
		text += ", and this bucket is a replica, so they need its URL as --discovery"
	} else if h.Exists && !h.Verified {
		text += ", and the last heartbeat is not signed with the secret of --secret-file, which may be the wrong one"
	}

	return CommandPlan{Step: CommandWait, Text: text, Hint: "if the group has no new hosts, launch them"}
}

func (v CommandView) follow() CommandPlan {
	r := v.Record
	i := slices.IndexFunc(v.Offers, func(o Offer) bool { return o.Nonce == r.Nonce })
	switch {
	case r.State == Committed:
		return CommandPlan{Step: CommandFollow, Text: fmt.Sprintf("host %q has committed the restore: waiting for cluster %s to serve", r.Host.Name, r.Cluster)}
	case i < 0: // should the host be alive after all, its commit fails
		return CommandPlan{Step: CommandWithdraw, Text: "the host has stopped responding"}
	}
	return CommandPlan{Step: CommandFollow, Text: fmt.Sprintf("host %q: %s", r.Host.Name, cmp.Or(v.Offers[i].Progress, "waiting for it to begin"))}
}

// result describes a request that has ended during this run.
func (v CommandView) result() CommandPlan {
	r := v.Record
	switch r.State {
	case Done:
		if !v.Life.Heartbeat.Alive() {
			return CommandPlan{Step: CommandFailed, Text: fmt.Sprintf("an earlier request has restored cluster %s, which has stopped since", r.Cluster)}
		}
		return CommandPlan{
			Step: CommandDone,
			Text: fmt.Sprintf("%s is restored on host %q, and cluster %s serves; the other hosts join it by themselves",
				r.Snapshot.Describe(), r.Host.Name, r.Cluster),
		}
	case Failed:
		return CommandPlan{Step: CommandFailed, Text: fmt.Sprintf("the restore on host %q has failed: %s", r.Host.Name, r.Reason)}
	case Withdrawn:
		return CommandPlan{Step: CommandFailed, Text: fmt.Sprintf("the request to host %q was withdrawn: %s", r.Host.Name, r.Reason)}
	}

	return CommandPlan{Step: CommandFailed, Text: RequestName + " was deleted or overwritten while this command ran"}
}

// MayHaveData reports whether a host may have restored data although its cluster has written no heartbeat yet. The
// record can then be replaced only if the operator states that this host is destroyed. An invalid record may hide a
// committed request, but is harmless if a cluster has run since it was written, as after a rotation of the secret.
func MayHaveData(r Record, l Life) bool {
	isOutlived := l.Heartbeat.Verified && l.Heartbeat.Age < r.Age
	return r.State == Committed || (r.Invalid != "" && !isOutlived)
}
