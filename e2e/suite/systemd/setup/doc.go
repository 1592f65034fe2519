// Package setup tests the setup command and Debian's package on booted hosts, including firewalls and common
// mistakes.
package setup
