package etcdauth

// AfterRemoval says what etcd still lets a removed client do, and what ends that.
func AfterRemoval() []string {
	return []string{
		"watches that it has open go on receiving new values: to end them, restart etcd on each member, one at a time",
		"its certificate alone can still grant leases until the database is full (NOSPACE), and before etcd 3.4.42, 3.5.28 and 3.6.9 also compact the history and raise alarms: " +
			"to end that, rotate the secret: elastic-etcd secret rotate says how",
	}
}
