// Package life takes each kind of cluster through all steps of its life, on booted hosts. Other suites test one
// feature on a fresh cluster. This one finds what a step breaks for a later step.
//
// The operator types only the commands of the manual, and those that elastic-etcd prints. After each step, etcd itself
// and its clients show whether the cluster is still what it was.
//
//	make life                                  # every kind, with three seeds
//	make life KIND=yaml SEED=2                 # repeat one life
//	make life KIND=yaml SEED=2 STEPS=grow,restore
package life
