// Package render formats the output of status, plan and resize as text and as JSON, and builds the Prometheus metrics
// of all commands. For the HTML pages of explain and doctor, it has the layout and an SVG timeline of the members. It
// only formats: the facts come from package host, and the conclusions from package joiner.
//
// A result has up to three forms. Draw lays it out for a person at a terminal, which the comments call the screen.
// WriteText prints it for a pipe, and JSON is for programs. On the screen, a verdict is the line at the top that sums up the result.
//
// A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit. The restore window is the
// period from which the frequent snapshots and their changes can restore any revision. An earlier window belongs to a
// timeline that a restore or a recovery has ended. After either of those, Patroni's election is held until all its
// nodes have reported, so that it cannot promote a stale one.
package render
