// Package adopt tests adopt on booted hosts whose etcd was installed by a distribution or another tool, and
// the move of such a cluster to a shared secret.
package adopt
