package remoterestore

import (
	"cmp"
	"fmt"
	"slices"
)

// CommandView is what the operator's command knows. The fields are read in this order.
type CommandView struct {
	// First is the Digest that this run has read first. A run writes a request only over that version, so that of two
	// commands that start together, the slower one follows the other's restore instead of repeating it.
	First  string
	Record Record
	Life   Life
	Offers []Offer // those that have not expired, the latest first
}

// CommandStep is what the operator's command does next.
type CommandStep int

// The steps of the command.
const (
	CommandWait     CommandStep = iota // for the reason in the text
	CommandRequest                     // ask for consent, and write a request for the offer
	CommandFollow                      // a restore is under way
	CommandWithdraw                    // end the request as Withdrawn
	CommandDone
	CommandFailed
	CommandRunning // refuse, because a member answers
	CommandUnknown // refuse, because the record may hide a committed request
)

// CommandPlan is a step with its parameters.
type CommandPlan struct {
	Step  CommandStep
	Text  string
	Offer Offer // for CommandRequest
}

// DecideCommand returns the next step of the operator's command.
func DecideCommand(v CommandView) CommandPlan {
	r := v.Record
	switch {
	case r.IsOpen():
		return v.follow()
	case r.Digest != v.First:
		return v.result()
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
	if i := slices.IndexFunc(v.Offers, func(o Offer) bool { return o.After == r.Digest }); i >= 0 {
		return CommandPlan{Step: CommandRequest, Offer: v.Offers[i]}
	}
	text := "no host of the group offers to restore a snapshot"
	if h := v.Life.Heartbeat; h.Exists && !h.Verified {
		text += ", and the last heartbeat is not signed with the secret of --secret-file, which may be the wrong one"
	}
	return CommandPlan{Step: CommandWait, Text: text + "; what to do: if the group has no new hosts, launch them"}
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
			Text: fmt.Sprintf("the snapshot %q is restored on host %q, and cluster %s serves", r.Snapshot.Name, r.Host.Name, r.Cluster),
		}
	case Failed:
		return CommandPlan{Step: CommandFailed, Text: fmt.Sprintf("the restore on host %q has failed: %s", r.Host.Name, r.Reason)}
	case Withdrawn:
		return CommandPlan{Step: CommandFailed, Text: fmt.Sprintf("the request to host %q was withdrawn: %s", r.Host.Name, r.Reason)}
	}
	return CommandPlan{Step: CommandFailed, Text: RequestName + " was deleted or overwritten while this command ran"}
}

// MayHaveData reports whether a host may have restored data of which no heartbeat tells. The record can then be replaced
// only if the operator states that this host is destroyed. An invalid record is harmless if a cluster has run since it was
// written, as after a rotation of the secret.
func MayHaveData(r Record, l Life) bool {
	isOutlived := l.Heartbeat.Verified && l.Heartbeat.Age < r.Age
	return r.State == Committed || (r.Invalid != "" && !isOutlived)
}
