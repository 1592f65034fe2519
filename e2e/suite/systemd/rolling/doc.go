// Package rolling tests rolling restarts on booted hosts, also if they are interrupted or a host fails, and
// their effect on services that depend on etcd.
package rolling
