package etcdauth

// AfterRemoval describes what etcd still allows a removed client to do, and how to stop that.
func AfterRemoval() []string {
	return []string{
		"its open watches keep receiving new values: to close them, restart etcd on each member, one at a time",
		"its certificate alone can still grant leases until the database is full (NOSPACE), and before etcd 3.4.42, 3.5.28 and 3.6.9 also compact the history and raise alarms: " +
			"to prevent that, rotate the secret: run elastic-etcd secret rotate for instructions",
	}
}
