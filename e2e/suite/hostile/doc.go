// Package hostile tests elastic-etcd against bad input, and against servers that give false answers about the
// cluster.
package hostile
