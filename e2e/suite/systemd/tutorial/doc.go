// Package tutorial runs docs/tutorial.md from its first command to its last, on booted hosts with Patroni and
// PostgreSQL, and compares each output on the page with the real one.
package tutorial
