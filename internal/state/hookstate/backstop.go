package hookstate

import "strings"

// BackstopFlag, followed by the name of etcd's unit, is the whole command line of the backstop. That is the last
// command before etcd, which keeps it from starting without data unless a hook has allowed that. The line lacks the
// word apply, so that no release mistakes it for a hook.
const BackstopFlag = "--backstop="

// PermitMarker is a file in the empty WAL directory of a start that apply has allowed. etcd deletes it when it creates
// its WAL, so that the permit ends with the start that has used it, whatever becomes of that start.
const PermitMarker = "elastic-etcd-permit"

// WALLink returns the path of a link to the WAL directory of a unit with a backstop. With it, systemd or a shell can see
// that etcd has data where elastic-etcd cannot run. The path has no backslash, because it is also used in a pattern.
func WALLink(unit string) string { return stateDir + "/" + strings.ReplaceAll(unit, `\`, "+") + ".wal" }
