// Package etcd gives package raftsim the raft library and the membership rules of one minor version of etcd, behind
// names that are the same for all versions. The names are those of the go.etcd.io/raft that etcd 3.6 uses.
//
// A module file and a build tag select the version: go.35.mod and etcd35 for 3.5, go.mod and no tag for 3.6, and
// go.37.mod and etcd37 for 3.7.
package etcd
