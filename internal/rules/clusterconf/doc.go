// Package clusterconf defines the cluster's settings: the values that "elastic-etcd config set" stores once for all hosts.
// It has the list of the allowed settings, the stored formats, and the decisions. It uses no clock, file or network.
//
// The cluster has one signed Record, and each host has a Copy of it on its disk. etcd starts from the copy, so a start never
// needs the cluster. A value in the host's own configuration takes precedence. Each host publishes a signed Report of the
// values that result. A new host takes its Inheritance from those reports.
//
// The record holds only values with which every member has run. While config set restarts the members, each gets the new
// values for a single start, and the record changes after the last one. So a member that crashes, or loses power, returns
// to the former values by itself.
//
// Those values for a single start are called a proposal. A trial start is a test, before any restart, of whether etcd
// starts with the new values, without data or peers.
//
// On a host, the sources of a value rank in this order: its own configuration, the record, its Inheritance, the
// defaults that setup has written, and the built-in default. A host's own value is called a line, after its place in a
// file. A line yields if the cluster's value applies in spite of it (see Replaced).
//
// Records and reports are signed with keys that are derived from the secret, a file that all hosts share. During a
// rotation of the secret, a host has two. The command maintain, which a timer runs once a minute, updates a host's copy
// and its report.
//
// # Add a setting of the cluster
//
// "config set" can take the variable of one of our flags (see package cli), or of a flag that etcd has had since 3.4. A
// setting must not be a path, a program, or a member's name or URL, because whoever can sign the record could then take
// over the hosts.
//
//  1. Add a row to Settings in settings.go. The help, the hosts' reports and, for a setting of etcd, the rolling
//     restart follow from it. Write Default as the parser returns it. Choose limits within which "config unset" still
//     works.
//  2. For a flag of etcd, check that generator/etcdflags.go has it, and add it to the keys of its type in
//     internal/etcd/etcdconf/yaml.go. For a flag of "maintain", validate it in CheckVariables in
//     internal/command/maintain/flags.go, which "check-config" calls.
//  3. A new host inherits each of etcd's settings from the members. To let it inherit one of ours, list it in IsTuning
//     in inheritance.go, and in the manual's list of what a new host inherits.
//  4. If hosts with different values can cause trouble, set MustAgree, and add it to the manual's table of settings
//     that must agree. "doctor" then reports a difference as advice. settingsDiffer in internal/ops/risk/settings.go
//     can raise the urgency, and safestValue in disagree.go chooses the value to recommend.
//  5. Reject a conflict with another setting in Values.Check, and a value that would harm the running cluster in
//     Change.CheckHarm. For a value that is only risky, add a risk (see package risk).
//  6. Add a good and a bad value to TestParse in internal/rules/clusterconf, and run
//     "go test ./internal/cli -run TestReference -update".
package clusterconf
