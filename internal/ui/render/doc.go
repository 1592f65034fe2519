// Package render formats the output of status, plan and resize as text and as JSON, and builds the Prometheus metrics
// of all commands. For the HTML pages of explain and doctor, it has the layout and an SVG timeline of the members. It
// only formats: the facts come from package host, and the conclusions from package joiner.
//
// Draw lays a result out for a terminal or a pipe, and JSON is for programs. A verdict is the line at the top that sums up the result.
//
// A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit. The restore window is the
// period from which the frequent snapshots and their changes can restore any revision. An earlier window belongs to a
// timeline that a restore or a recovery has ended. After either of those, Patroni's election is held until all its
// nodes have reported, so that it cannot promote a stale one.
//
// # Add a column to status
//
//  1. If the fact is new, add a field to Details in joiner/observation.go, and fill it in
//     internal/adapter/etcdapi/probe_answer.go.
//  2. Add the column and its cell to memberTable in status_table.go. With IsOptional, it appears only if there is room
//     or a problem. With IsDetail, it appears only in a pipe and with -v.
//  3. Add a key to memberJSON and newMemberJSON in status_json.go, to testdata/status.json, and to
//     docs/reference/json.md. A fact that a member does not report is null (format.OrNull).
//  4. Run "go test ./internal/ui/render -run TestStatusScreen -rewrite", and read the diff. Then update the guide's
//     transcripts (see package screen).
//
// # Add a metric
//
// A metric is a gauge in metrics.go and a row in docs/reference/metrics.md. An alert goes into contrib/prometheus, with
// a case in contrib/check/testdata/alerts.yaml.
package render
