// Package incident analyzes the health history of a cluster. It finds the outages, in which no client could write, and
// the faults of members and links, and determines their causes. Package healthlog records that history, and package
// doctor prints the results. The analysis is a pure function.
//
// The input is a list of spans. A Span says what one host observed about its member between two samples, usually a
// minute apart. Its most important signals are these:
//   - Keepalives. Every member sends them to its peers at a fixed rate, even if its disk hangs. So missing
//     keepalives mean that a peer was not running or could not be reached. This package calls such a peer "silent".
//   - Unacknowledged TCP packets. The kernel acknowledges packets even for a paused process, so they distinguish a
//     network partition from a paused etcd.
//   - etcd's log. If it can be read, it provides exact times.
//
// A wrong cause or duration is worse than none. So each cause requires evidence that no other cause produces, and a
// duration that was not measured is given as a lower and an upper bound.
//
// The analysis uses these terms:
//   - A finding is an incident while it is being analyzed. Each step of Analyze adds findings for the symptoms that no
//     earlier finding explains.
//   - An episode is a continuous series of spans in which members lost contact. A member's view of an episode is its
//     spans of that time, merged into one.
//   - A member has "reported" a period if there are spans from its host for it. A host that is down uploads none, so
//     missing spans prove nothing.
//   - An annotation is a span that only records a planned action of elastic-etcd, such as a restart.
package incident
