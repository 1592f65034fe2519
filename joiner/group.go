package joiner

// In an auto-scaling group, the cloud creates and destroys the hosts, and nobody logs in. The membership tracks the
// group: a new host joins even if no member is dead, and a host that powers off leaves.

// GroupSize is the maximum number of members of a group, unless --cluster-size or resize sets another.
// etcd's manual advises against more voters.
const GroupSize = 7
