// Package life takes each kind of cluster through all steps of its life, on booted hosts. Other suites test one
// feature on a fresh cluster. This one finds what a step breaks for a later step.
//
// The operator types only the commands of the manual, and those that elastic-etcd prints. After each step, etcd itself
// and its clients show whether the cluster is still what it was. Every member must serve every acknowledged write, in
// adopted clusters also on 127.0.0.1, and have the expected version, quota and transaction limit. A restore keeps only
// the snapshot's writes, so no v2 keys. doctor may report no false risk. Patroni has one node and twice its default
// retry_timeout, and must keep its primary unless the step loses the quorum.
//
// kinds_test.go has the kinds. A cluster is aged first, so that its configured addresses are dead.
//
//	make life                                  # every kind, with three seeds
//	make life KIND=yaml SEED=2                 # repeat one life
//	make life KIND=yaml SEED=2 STEPS=grow,restore
package life
