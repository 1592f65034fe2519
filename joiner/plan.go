package joiner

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
	case StepRecord, StepRegister, StepClaim, StepSnapshot, StepRemove, StepAdd, StepPromote, StepMoveLeader, StepRelease, StepForget, StepUpdate, StepArchive, StepRecover:
		return true
	}
	return false
}

// Exit codes of a plan. docs/exit-codes.md lists all exit codes.
const (
	ExitDone          = 0  // EX_OK
	ExitNotConfigured = 6  // LSB: program is not configured
	ExitNotNow        = 75 // EX_TEMPFAIL: safe to try again
	ExitNeedsHuman    = 78 // EX_CONFIG: trying again does not help
)

// Reason identifies the rule behind a plan (docs/decision-table.md). The codes are
// stable.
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
	// Hint tells an operator what to do if the step is a wait or a refusal.
	Hint string `json:"hint,omitempty"`
	// hintFlags lists the flags that Hint mentions. See HintFlags.
	hintFlags string
	// Exit is the exit status if this is the last plan. For a wait, it applies when the timeout expires.
	Exit int `json:"exit"`
	// expectedWait determines how often a waiting run observes again.
	expectedWait waitLength
	// hasUnconfirmedStep reports that the last step may have taken effect, although no observation shows it.
	hasUnconfirmedStep bool
	// waitsInQueue reports that the plan waits for another host's defragmentation or hash comparison. For unconsented,
	// see NeedsConsent.
	waitsInQueue, lacksConsent bool

	Cluster ID `json:"cluster,omitempty"` // the cluster to change
	// Word lists the servers that have confirmed the member list, if the step moves data, changes the membership, or
	// starts a joining etcd.
	Word Word `json:"word,omitempty"`
	// Seen lists the members that the cluster had when the decision was made.
	Seen   []ID    `json:"seen,omitempty"`
	Member *Member `json:"member,omitempty"` // the member to remove, promote or update, as last seen
	// Intent is the lock to take, renew or release, or the lock under which the change is made. It is nil for a
	// change without a lock.
	Intent *Intent `json:"intent,omitempty"`
	// RecordRun asks for the bootstrap record to be marked as spent before the step.
	//
	// Before data is archived, this records that the member has run, so that the host neither bootstraps a cluster nor
	// starts as the same member once its data is gone. Before a host is added to a restored cluster (see Succession),
	// this invalidates the bootstrap record that the host may still have as an initial member that never ran. The host
	// would otherwise bootstrap the former cluster if its etcd failed to start and no member answered.
	RecordRun bool `json:"record_run,omitempty"`
	// Learner reports whether this host is added as a learner.
	Learner bool        `json:"learner,omitempty"`
	Entry   *Entry      `json:"entry,omitempty"`  // the registration to write; an emit can have one too
	Config  *EtcdConfig `json:"config,omitempty"` // the etcd configuration to emit
	Cause   *Cause      `json:"cause,omitempty"`  // the error of the last failed step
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
	case ClusterNoQuorum, NoEvidence:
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
