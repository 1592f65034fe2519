// Package patroni tests that elastic-etcd finds a real Patroni, and that Patroni keeps working through a
// replacement, maintenance, a recovery and a restore.
package patroni
