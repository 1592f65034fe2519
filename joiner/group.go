package joiner

// In an auto-scaling group, something else creates and destroys the hosts, and nobody logs in. The cluster
// follows the group: a new host joins even if no member is dead, and a host that powers off leaves.

// GroupSize is the maximum number of members of a group, unless --cluster-size or resize sets another.
// etcd's manual advises against more voters.
const GroupSize = 7
