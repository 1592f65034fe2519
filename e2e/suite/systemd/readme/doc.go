// Package readme runs the commands of the README and the manual as printed, on booted Debian hosts, including
// upgrades of etcd under Patroni.
package readme
