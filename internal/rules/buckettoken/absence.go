package buckettoken

import (
	"fmt"
	"time"
)

// Phase is what the bucket says about a cluster of which no member answers.
type Phase int

// The phases.
const (
	Unknown     Phase = iota // the token is missing or damaged, and nothing shows that it was used
	Registering              // the list of initial members is not complete
	Forming                  // it is complete, but no member has reported that the cluster runs
	Running                  // a member has a recent heartbeat
	Down                     // the cluster has run, but has no recent heartbeat
)

// Phase returns the phase of the token's cluster.
func (s State) Phase() Phase {
	switch {
	case s.Heartbeat.Alive():
		return Running
	case s.WasUsed():
		return Down
	case s.Token == nil:
		return Unknown
	case s.Token.Complete:
		return Forming
	}
	return Registering
}

// ExplainAbsence says why no member answers, and what to do. Both are empty if the bucket adds nothing.
func (s State) ExplainAbsence() (text, hint string) {
	age := s.Heartbeat.Age.Round(time.Second)
	switch s.Phase() {
	case Registering:
		return fmt.Sprintf("the cluster has not been bootstrapped: %d of %d initial members are registered", len(s.Token.registrations(true)), s.Size),
			fmt.Sprintf("launch %d hosts with this token; if they run already, read the log of etcd's unit there", s.Size)
	case Forming:
		return fmt.Sprintf("the initial members are chosen (%s), but none has reported that the cluster has formed", names(s.Token.all()[:s.Size])),
			"wait a minute; if most of them were destroyed before the cluster formed, replace all hosts with ones that have a new token: elastic-etcd discovery new"
	case Running:
		return fmt.Sprintf("the cluster was running %s ago, according to its heartbeat in the bucket, but is unreachable from here", age),
			fmt.Sprintf("check the network path and the firewall between this machine and the members; "+
				"if they have just stopped, the heartbeat expires within %s", HeartbeatTTL-age)
	case Down:
		text = "the cluster has run, but its members are down or cannot reach the bucket"
		if s.Heartbeat.Exists {
			text += fmt.Sprintf(": the last heartbeat was %s ago", age)
		}
		return text, "boot the hosts that were the last members; if all of them are destroyed, launch new hosts and restore a snapshot (docs/group.md)"
	}
	return "", ""
}
