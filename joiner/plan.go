package joiner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Step is the next action.
type Step string

// The steps. A new observation follows each step except Refuse, Emit and Done.
const (
	StepRecord     Step = "record"      // write the bootstrap record
	StepRegister   Step = "register"    // register with the discovery service
	StepClaim      Step = "claim"       // take or renew the membership lock or the restart lock
	StepSnapshot   Step = "snapshot"    // save a snapshot of the cluster
	StepRemove     Step = "remove"      // remove a member
	StepAdd        Step = "add"         // add this host as a member
	StepPromote    Step = "promote"     // promote a learner to a voter
	StepRelease    Step = "release"     // release a lock of this host
	StepForget     Step = "forget"      // delete the join record from the cluster
	StepMoveLeader Step = "move-leader" // transfer the leadership to another member
	StepUpdate     Step = "update"      // update the peer URLs of this host's member
	StepArchive    Step = "archive"     // rename the data of a removed member
	StepRecover    Step = "recover"     // rewrite the data so that this host is the only member
	StepDefragment Step = "defragment"  // rewrite the database of this host's member; see RunDefrag
	StepWatch      Step = "watch"       // collect evidence
	StepWait       Step = "wait"        // wait for other hosts or for an operator
	StepRefuse     Step = "refuse"      // exit with an error
	StepEmit       Step = "emit"        // output the etcd configuration
	StepDone       Step = "done"        // exit successfully
)

// Changes reports whether the step changes anything.
func (s Step) Changes() bool {
	switch s {
	case StepRecord, StepRegister, StepClaim, StepSnapshot, StepRemove, StepAdd, StepPromote,
		StepMoveLeader, StepRelease, StepForget, StepUpdate, StepArchive, StepRecover:
		return true
	}
	return false
}

// Exit codes of a plan. docs/reference/exit-codes.md lists all exit codes.
const (
	ExitDone          = 0  // EX_OK
	ExitNotConfigured = 6  // LSB: program is not configured
	ExitNotNow        = 75 // EX_TEMPFAIL: safe to try again
	ExitNeedsHuman    = 78 // EX_CONFIG: trying again does not help
)

// Reason identifies the rule behind a plan. The codes are stable.
//
// The comment of each constant lists its rules, each with its situations, its result and its condition. Most situations
// are named after their command. The others are those of a start: this host has data ("data"), it has none and a
// cluster has a quorum ("join"), no quorum answers ("none"), it may bootstrap from a list ("list"), or it is about to
// change the membership ("change"). The conditions use these terms:
//
//   - "Our" member, name or peer URLs are those of the host that decides.
//   - A member has started once it has published client URLs. Only initial members have a name before that.
//   - A server answers if it gives a complete HTTP or gRPC response with the ID of the cluster. An open port is not
//     enough, and neither is a peer port that now belongs to another member. A server at a guessed client port is
//     accepted if its member list contains the peer URL from which the port was guessed, or if its cluster is known from
//     another source.
//   - A member hangs if it neither answers nor refuses connections.
//   - An entry is unused if it has not started, has acknowledged no log entry, and is not the member whose data this
//     host gave up. It must also have no name, or match this host's unused bootstrap record. Only the leader knows what
//     was acknowledged, and only since its election.
type Reason string

// Plan is a decision: one step, its reason, and its input.
type Plan struct {
	Step   Step   `json:"step"`
	Reason Reason `json:"reason"`
	// Detail is a more specific reason. It is set where two commands share a Reason that cannot be changed because
	// programs read it: a defragmentation uses the reasons of `elastic-etcd hold`.
	Detail Reason `json:"detail,omitempty"`
	// Text explains the plan to an operator.
	Text string `json:"text"`
	// Hint tells an operator what to do if the step is a wait or a refusal, or completes a restore.
	Hint string `json:"hint,omitempty"`
	// Steps is Hint as data, if it has a command.
	Steps []advice.Step `json:"steps,omitempty"`
	// NextSteps is what an operator has to do after a restore, in order. See WithNextSteps.
	NextSteps []string `json:"next_steps,omitempty"`
	nextSteps []advice.Advice
	// summary is described at Summary.
	summary summary
	// hint is described at Advice.
	hint advice.Advice
	// hintToStart has the parts of Hint, if that advises starting members.
	hintToStart startAdvice
	// form is described at Form.
	form *advice.Form
	// setupFlags is described at SetupFlags.
	setupFlags string
	// Exit is the exit status if this is the last plan. For a wait, it applies when the timeout expires.
	Exit int `json:"exit"`
	// expectedWait determines how often a waiting run observes again.
	expectedWait waitLength
	// hasUnconfirmedStep reports that the last step may have taken effect, although no observation shows it.
	hasUnconfirmedStep bool
	// waitsInQueue reports that the plan waits for another host's defragmentation or hash comparison. For lacksConsent,
	// see NeedsConsent.
	waitsInQueue, lacksConsent bool

	Cluster ID `json:"cluster,omitempty"` // the cluster to change
	// Witnesses lists the servers that have confirmed the member list, if the step moves data, changes the membership, or
	// starts a joining etcd.
	Witnesses Witnesses `json:"word,omitempty"`
	// Seen lists the members that the cluster had when the decision was made.
	Seen   []ID    `json:"seen,omitempty"`
	Member *Member `json:"member,omitempty"` // the member to remove, promote or update, as last seen
	// Lock is the lock to take, renew or release, or the lock under which the change is made. It is nil for a
	// change without a lock.
	Lock *Lock `json:"intent,omitempty"`
	// RecordRun asks for the bootstrap record to be marked as spent before the step.
	//
	// Before data is archived, this records that the member has run, so that the host neither bootstraps a cluster nor
	// starts as the same member once its data is gone. Before a host is added to a restored cluster (see Succession),
	// this invalidates the bootstrap record that the host may still have as an initial member that never ran. The host
	// would otherwise bootstrap the former cluster if its etcd failed to start and no member answered.
	RecordRun bool `json:"record_run,omitempty"`
	// Learner reports whether this host is added as a learner.
	Learner bool `json:"learner,omitempty"`
	// ClusterToken is the token to append to the bootstrap record of a listed host: see Observation.RecordAfter.
	ClusterToken string `json:"cluster_token,omitempty"`

	Entry  *Entry      `json:"entry,omitempty"`  // the registration to write; an emit can have one too
	Config *EtcdConfig `json:"config,omitempty"` // the etcd configuration to emit
	Cause  *Cause      `json:"cause,omitempty"`  // the error of the last failed step
}

// waitLength is how long the cause of a wait is expected to last.
type waitLength int

const (
	unknownWait waitLength = iota
	shortWait              // seconds: an election, or a slow leader. Even a dry run waits for it
	longWait               // up to months: a full cluster, or a wrong password. A run polls less often
)

// expectedWait returns how long a wait for this reason is expected to last.
func (r Reason) expectedWait() waitLength {
	switch r {
	case ClusterNoQuorum, NoEvidence, InitialMembersUnproven:
		return shortWait
	case ClusterFull, AuthFailed:
		return longWait
	}
	return unknownWait
}

// Cause is the error of a failed step that will be retried.
type Cause struct {
	Step  Step   `json:"step"`
	Error string `json:"error"`
}

// Final reports whether the plan ends a run.
func (p Plan) Final() bool { return p.Step == StepRefuse || p.Step == StepEmit || p.Step == StepDone }

func refuse[H hintText](r Reason, text string, hint H) *Plan {
	plan := Plan{Step: StepRefuse, Reason: r, Text: text, Exit: ExitNeedsHuman}
	return hinted(plan, hint)
}

// refuseForNow returns a refusal with exit status 75, because a later attempt may succeed.
func refuseForNow[H hintText](r Reason, text string, hint H) *Plan {
	plan := Plan{Step: StepRefuse, Reason: r, Text: text, Exit: ExitNotNow}
	return hinted(plan, hint)
}

func wait[H hintText](r Reason, text string, hint H) *Plan {
	plan := Plan{Step: StepWait, Reason: r, Text: text, Exit: ExitNotNow, expectedWait: r.expectedWait()}
	return hinted(plan, hint)
}

// watch returns a plan to keep observing until there is enough evidence.
func watch(text string) *Plan {
	plan := Plan{Step: StepWatch, Reason: WatchMembers, Text: text, Exit: ExitNotNow}
	return plan.WithHint(advice.Of("a member counts as dead only after it has been watched for the whole of %s without a change of leader: "+
		"try again, or allow more time (%s)", flagDeadAfter, flagTimeout))
}

func finish(r Reason, text string) *Plan {
	return &Plan{Step: StepDone, Reason: r, Text: text, Exit: ExitDone}
}

// Lasting reports whether a step moves or rewrites data, changes the membership, or moves the
// leadership.
func (s Step) Lasting() bool {
	switch s {
	case StepRemove, StepAdd, StepPromote, StepUpdate, StepArchive, StepMoveLeader, StepDefragment:
		return true
	}
	return false
}

// The values of etcd's --initial-cluster-state.
const (
	StateNew      = "new"
	StateExisting = "existing"
)

// EtcdConfig is the etcd configuration that a decision results in. Other packages
// render it for a shell, a unit or a command line.
type EtcdConfig struct {
	Name                     string
	DataDir                  string
	WALDir                   string // "" = below the data directory
	InitialAdvertisePeerURLs []string
	InitialCluster           []Peer // empty when etcd resumes from its data directory
	InitialClusterState      string // StateNew or StateExisting
	InitialClusterToken      string // only for a bootstrap
	// More holds additional settings, which are derived from this host's address and the cluster's secret. No decision
	// depends on them.
	More []Setting `json:"-"`
}

// etcdConfig returns the configuration of this host's etcd.
func (p Policy) etcdConfig(state string, cluster []Peer, token string) *EtcdConfig {
	return &EtcdConfig{
		Name:                     p.Name,
		DataDir:                  p.DataDir,
		WALDir:                   p.WALDir,
		InitialAdvertisePeerURLs: p.PeerURLs,
		InitialCluster:           cluster,
		InitialClusterState:      state,
		InitialClusterToken:      token,
	}
}

// Peer is one "name=url[,name=url]" entry of an initial cluster.
type Peer struct {
	Name string   `json:"name"`
	URLs []string `json:"urls"`
}

// String returns the peer in the format of --initial-cluster.
func (p Peer) String() string {
	return strings.Join(mapped(p.URLs, func(u string) string { return p.Name + "=" + u }), ",")
}

// Setting is one etcd setting. Flag is its flag name, such as "data-dir".
type Setting struct{ Flag, Value string }

// Settings returns all non-empty settings in a fixed order. An empty setting must be
// omitted: since etcd 3.4, an empty variable counts as set.
func (c EtcdConfig) Settings() []Setting {
	all := []Setting{
		{"name", c.Name},
		{"data-dir", c.DataDir},
		{"wal-dir", c.WALDir},
		{"initial-advertise-peer-urls", strings.Join(c.InitialAdvertisePeerURLs, ",")},
		{"initial-cluster", initialCluster(c.InitialCluster)},
		{"initial-cluster-state", c.InitialClusterState},
		{"initial-cluster-token", c.InitialClusterToken},
	}
	return slices.DeleteFunc(append(all, c.More...), func(s Setting) bool { return s.Value == "" })
}

func initialCluster(peers []Peer) string { return strings.Join(mapped(peers, Peer.String), ",") }

// isPlainName reports whether a name never needs quoting.
func isPlainName(name string) bool {
	return format.ShellWord(name) == name && !strings.ContainsAny(name, "/,=+")
}

// memberList returns the initial cluster of a joining host. It contains every member,
// even dead or unstarted ones and learners. Otherwise etcd fails with "member count is
// unequal". etcd ignores the names of other members but merges equal ones, so the names
// are made unique.
func memberList(name string, self ID, members []Member) []Peer {
	taken := map[string]bool{name: true}
	list := make([]Peer, 0, len(members))
	for _, m := range slices.SortedFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) }) {
		p := Peer{Name: name, URLs: slices.Sorted(slices.Values(m.PeerURLs))}
		if m.ID != self {
			p.Name = listName(m, taken)
			taken[p.Name] = true
		}
		list = append(list, p)
	}
	slices.SortStableFunc(list, func(a, b Peer) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func listName(m Member, taken map[string]bool) string {
	if isPlainName(m.Name) && !taken[m.Name] {
		return m.Name
	}
	byID := "member-" + m.ID.String()
	for taken[byID] {
		byID += "-"
	}
	return byID
}
