package joiner

// Step is the next action.
type Step string

// The steps. A new observation follows each step except Refuse, Emit and Done.
const (
	StepRecord     Step = "record"      // write the founder record
	StepRegister   Step = "register"    // register with the discovery service
	StepClaim      Step = "claim"       // record in the cluster that this host changes the membership
	StepSnapshot   Step = "snapshot"    // save a snapshot of the cluster
	StepRemove     Step = "remove"      // remove a member
	StepAdd        Step = "add"         // add this host as a member
	StepPromote    Step = "promote"     // promote a learner to a voter
	StepRelease    Step = "release"     // delete this host's intent from the cluster
	StepForget     Step = "forget"      // delete the join record from the cluster
	StepMoveLeader Step = "move-leader" // transfer the leadership to another member
	StepUpdate     Step = "update"      // update the peer URLs of this host's member
	StepArchive    Step = "archive"     // rename the data of a removed member
	StepRecover    Step = "recover"     // make this host the only member, in its data
	StepDefragment Step = "defragment"  // rewrite the database of this host's member; see RunDefrag
	StepWatch      Step = "watch"       // collect evidence
	StepWait       Step = "wait"        // wait for other hosts or for an operator
	StepRefuse     Step = "refuse"      // end with an error
	StepEmit       Step = "emit"        // output the etcd configuration
	StepDone       Step = "done"        // end successfully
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
	// Detail is a more exact reason, where Reason is shared with another command and has to stay for
	// the programs that read it. A defragmentation shares those of a hold.
	Detail Reason `json:"detail,omitempty"`
	// Text explains the plan to an operator.
	Text string `json:"text"`
	// Hint tells an operator what to do if the step is a wait or a refusal.
	Hint string `json:"hint,omitempty"`
	// hintFlags has the flags that Hint names, see HintFlags.
	hintFlags string
	// Exit is the exit code if this is the last plan. For a wait, it applies when the
	// time is up.
	Exit int `json:"exit"`
	// outlook sets the pace of a run that waits.
	outlook outlook
	// unconfirmed: the last step may have been done, but no observation shows it.
	unconfirmed bool
	// queued: the wait is for another defragmentation. unconsented: see NeedsConsent.
	queued, unconsented bool

	Cluster ID `json:"cluster,omitempty"` // the cluster to change
	// Word lists the witnesses of the member list, if the step moves data, changes the
	// membership, or starts a joining etcd.
	Word Word `json:"word,omitempty"`
	// Seen lists the members on which the decision is based.
	Seen   []ID    `json:"seen,omitempty"`
	Member *Member `json:"member,omitempty"` // the member to remove, promote or update, as last seen
	// Intent is the intent to claim, renew or release, or the intent that covers the
	// change. It is nil for a change without an intent.
	Intent *Intent `json:"intent,omitempty"`
	// RecordRun: before the data is archived, record that its member ran. Without its data,
	// this host then neither founds a cluster nor starts as the same member.
	// Before the add to a successor, it spends the founder record of an initial member that never ran, which
	// would otherwise bootstrap the former cluster if its etcd failed to start and no member answered.
	RecordRun bool `json:"record_run,omitempty"`
	// Learner reports whether this host is added as a learner.
	Learner bool        `json:"learner,omitempty"`
	Entry   *Entry      `json:"entry,omitempty"`  // the registration to write, also with an emit
	Config  *EtcdConfig `json:"config,omitempty"` // the etcd configuration to emit
	Cause   *Cause      `json:"cause,omitempty"`  // the error of the last failed step
}

// outlook is how long the reason for a wait is expected to last.
type outlook int

const (
	uncertain outlook = iota
	passing           // seconds: an election, or a slow leader. Even a rehearsal waits
	lasting           // up to months: a full cluster, or a wrong password. A run asks less often
)

// outlook returns how long a wait for this reason is expected to last.
func (r Reason) outlook() outlook {
	switch r {
	case ClusterNoQuorum, NoEvidence:
		return passing
	case ClusterFull, AuthFailed:
		return lasting
	}
	return uncertain
}

// Cause is the error of a failed step that is tried again.
type Cause struct {
	Step  Step   `json:"step"`
	Error string `json:"error"`
}

// Final reports whether the plan ends a run.
func (p Plan) Final() bool { return p.Step == StepRefuse || p.Step == StepEmit || p.Step == StepDone }
