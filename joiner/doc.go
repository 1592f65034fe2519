// Package joiner decides what a host must do before its etcd starts: bootstrap a new cluster, join an existing one,
// resume from its data directory, wait, or refuse to start. It also decides when a member may be promoted, removed,
// restarted, defragmented, upgraded, repaired or restored.
//
// # How a decision is made
//
// The package does no I/O. [Decide] is a pure function of two values: a [Policy], which holds the administrator's
// settings, and an [Observation], which holds the state of the disk, the discovery source and the cluster at one
// moment. It returns a [Plan]: a single step, with a stable [Reason] code and an explanation for the operator.
//
// [Run] repeats observe, decide and execute until a plan is final. It reaches the outside through a [World], which
// the command implements with the packages datadir, discovery and etcdapi, and which the tests simulate. For
// example, a new host that finds a dead member in a full cluster goes through these plans:
//
//	watch, claim (take the membership lock), remove, add, emit (output the configuration for etcd)
//
// Each plan follows from the observed state and not from the plan before it, so a run that is killed can simply be
// started again. An observation is plain data, so a recorded decision can be replayed as a test.
//
// # Invariants
//
// There are never two clusters. A host bootstraps only if no quorum answers, the list of initial members is
// complete and includes the host, and a bootstrap record on its disk proves that its etcd has never run. Unlike a
// discovery token, a list does not record who has taken part already. So each listed host has to prove that it is
// empty, and each bootstrap from a list gets a cluster ID of its own. After a recovery or a restore, a
// recovery marker keeps the members that were left behind from starting on their old data.
//
// No change costs the quorum. The voters that are healthy now must be a quorum of the voters after the change, so
// the cluster keeps working even if a new member never starts. A membership lock, stored in etcd, lets only one
// host make a change at a time. A restart lock does the same for stopping a member.
//
// A healthy member is never removed by another host. That a member does not answer this host proves nothing,
// because this host may be the one that is partitioned. A member is dead only if the leader, too, has seen no
// progress from it for the whole of --dead-after, while the logs of a quorum kept growing.
//
// Data is never deleted. The data of a removed member is renamed, and only on evidence that a single unverified
// server cannot forge, or with the operator's consent, or if its member never heard from a leader. So is
// data that is damaged or has diverged, if the other members alone are a quorum that agrees.
//
// A sound member is not kept down. A host that has its data resumes even if nobody answers. Refusing it takes
// positive evidence of harm.
//
// # Rules
//
// A situation is a type that holds its input, such as resuming, joining or leaving. Its rules are methods that return a
// *Plan, or nil if they do not apply. They are listed in the order of evaluation, in a call of first or in a switch, and
// explain then passes the plan through a list of explanations. A rule whose name starts with "check" returns nil if it
// has no objection, and otherwise the refusal or the wait. "This host" is the host that makes the decision.
//
// # Files
//
// Start with decide.go, which selects one of three situations: this host has data (data.go), it has none and a
// cluster has a quorum (join.go), or it has none and no quorum answers (bootstrap.go). reasons.go lists
// every rule, and testdata has examples of each. The name of a file begins with its subject:
//
//	bootstrap    creating a cluster from a token or from a static list
//	join         joining a cluster, the four join strategies (join_strategy.go), learners and their promotion
//	data         starting on existing data, the data that must not start, and repair
//	leave        removing a member: leave, evict, and a host that powers off
//	maintenance  defragmentation and restart
//	restore      restoring a snapshot, and the markers of restores and recoveries
//	version      which etcd may run in a cluster, known defects, and upgrades
//	status       the summary of a cluster, why none was found, and warnings
//	discovery    the initial members, and keeping a token up to date
//	lock         the membership lock and the restart lock
//	quorum       the quorum rule, and when a member is healthy or dead
//	trust        which answers to accept, which cluster is this host's, and denied access
//
// The other files hold the input of a decision (policy, observation, preflight), its result (plan, hint, reasons),
// the loop that executes it (run), its replay and dry run (decision), and helpers (list, url).
//
// # Add a reason
//
//  1. Add an entry to internal/tools/genreasons/catalogue.txt, and run "go generate ./internal/tools/genreasons". That
//     writes the constant and the manual's entry.
//  2. Write the rule in joiner, in the file of its situation, such as data.go for a host with data, and put it into
//     that situation's list of rules, in which the first rule that applies wins. If the rule needs a new fact, add a
//     field to observation.go, and fill it in a stage of host.Scanner, or in internal/ops/start/world.go if only a
//     start needs it. A new step also needs a line in Execute in internal/ops/host/act.go, and in both simulators. If
//     the order of a start's requests and writes changes, run
//     "go test ./internal/cli -run TestOrderOfAStart -record-order". expectedWait in plan.go sets how often a waiting
//     host polls.
//  3. Add a case for each new branch, run "go test ./joiner -run TestCases -rewrite", and run "go generate" again,
//     because the manual takes its sample message from a case. "make branches RUNS=cases" lists the branches that no
//     case covers.
//  4. Check that the simulation reaches the new reason: "cd e2e/raftsim && go test -run TestEveryReason -update ." If
//     the reason needs a new kind of fault, add the fault to e2e/raftsim/trouble.go. Add a mutation that disables the
//     rule to e2e/raftsim/testdata/breaks.txt, so that "make breaks" checks that the simulation notices.
//
// # Add or change a hint
//
//  1. A hint is the "what to do" part of a message. Look up the constant of the reason code in reasons.go, and search
//     for the rules that use it: for "full", run "git grep ClusterFull joiner". The hint is the last argument of refuse
//     (exit code 78), refuseForNow or wait (75). A reason can have several rules, each with its own hint. Some
//     functions, such as refuseName, take the hint as an argument, so look at their callers.
//  2. Build it with advice.Of, with each command in backquotes, and say where and when it applies
//     ("go doc ./internal/util/advice"). Name a flag by its constant from hint.go, so that a configured host also
//     prints the name of the variable.
//  3. Run "go test ./joiner -run TestCases -rewrite", and read the diff. If the advice itself is new, add it to the
//     remedy in internal/tools/genreasons/catalogue.txt, and run "go generate ./internal/tools/genreasons".
//  4. Outside joiner, add a hint to an error with WithHintf, and log a warning with logrole.Warnf. Wrap an error with
//     exit.Errorf, which keeps its exit status and its hint. Never search a message or a hint: add a field, and branch
//     on that.
package joiner
