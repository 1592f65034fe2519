package etcdapi

// Sight is the result of one Look.
//
// Deprecated: Use [Snapshot].
type Sight = Snapshot
