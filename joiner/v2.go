package joiner

// V2Data is what clients of the API v2 have stored in a cluster of etcd 3.5 or older, such as
// flannel, or Patroni with the section "etcd". It is not in the database, so no snapshot has it.
type V2Data struct {
	// Keys lists some keys and directories at the top. Auth reports users or roles.
	Keys []string `json:"keys,omitempty"`
	Auth bool     `json:"auth,omitempty"`
	// Saved reports that the newest raft snapshot in a data dir has any of these, even if they
	// were deleted since. Logged reports that its WAL has requests of the API v2 after that.
	Saved  bool `json:"saved,omitempty"`
	Logged bool `json:"logged,omitempty"`
	// At is the client URL of a member that serves the API v2, and has told the keys.
	At string `json:"at,omitempty"`
	// Unread explains why a data dir was not read for this, or is "".
	Unread string `json:"unread,omitempty"`
}
