package joiner

// outlook returns how long a wait for this reason is expected to last.
func (r Reason) outlook() outlook {
	switch r {
	case ClusterNoQuorum, NoEvidence:
		return passing
	case ClusterFull, AuthFailed:
		return lasting
	}
	return uncertain
}
