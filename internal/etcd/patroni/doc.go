// Package patroni protects Patroni clusters from changes to etcd, such as a restart, an upgrade or enabling
// authentication. It discovers the clusters from their keys in etcd, and decides whether a change would demote a
// primary or prevent Patroni from starting. It also finds Patroni's files and units on this host, so that the
// commands in its advice are complete. It decides how a restore or a recovery holds their elections, but never writes
// to etcd itself.
//
// Any application may have written these keys, so all reads are limited in size, and all names are treated as
// untrusted text.
//
// A cluster here is a Patroni cluster, and a node is one of its members. A member is always one of etcd. An old Patroni
// is one without LoginFix, and rule.go says how it fails. A cluster is exposed to a change if the change may demote its
// primary.
//
// A restore replaces etcd's data by a snapshot, and a recovery continues from the data of one member after the quorum
// was lost. Both can take Patroni's keys back in time. To hold the election means to keep the standbys from being
// promoted until it is known which one has the newest rows, and hold.go explains how.
package patroni
