// Package maintenance tests the maintenance of a running cluster: defragmentation, the NOSPACE alarm, hash
// comparison, the restart lock, records of unreachable members, and upgrades and downgrades of etcd.
package maintenance
