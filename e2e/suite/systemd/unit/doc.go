// Package unit tests how elastic-etcd hooks into etcd's systemd unit: the generator, configuration and
// environment files, restarts, and the promotion of learners.
package unit
