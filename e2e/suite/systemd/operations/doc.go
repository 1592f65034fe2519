// Package operations tests the everyday commands, and the units and timers of contrib/systemd, on booted
// hosts.
package operations
