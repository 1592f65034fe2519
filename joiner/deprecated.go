package joiner

import "encoding/json"

// BegunKey is the key of the join record.
//
// Deprecated: Use [PendingJoinKey].
const BegunKey = PendingJoinKey

// Unfinished returns the join record of a join that is incomplete, or nil.
//
// Deprecated: Use [Cluster.ActivePendingJoin].
func (c Cluster) Unfinished() *Intent { return c.ActivePendingJoin() }

// Barring returns the failure by which a server of this host's cluster denies access, and a hint.
//
// Deprecated: Use [Observation.AccessDenied].
func (o Observation) Barring() (f Failure, hint string, found bool) { return o.AccessDenied() }

// MarshalJSON also writes no_proof under its deprecated key, noproof.
func (c Cluster) MarshalJSON() ([]byte, error) {
	type plain Cluster
	return json.Marshal(struct {
		plain
		Deprecated string `json:"noproof,omitempty"`
	}{plain(c), c.ProgressUnknown})
}
