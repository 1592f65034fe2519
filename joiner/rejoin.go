package joiner

// BlocksRejoin returns the refusal that a member of cluster c would get if it lost its data, and
// nothing else changed.
func BlocksRejoin(p Policy, o Observation, c Cluster) (Plan, bool) {
	return planIfAny(joining{p, o, c}.checkBeforeJoin())
}
