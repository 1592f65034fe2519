// Package sysroot lets unit tests redirect fixed system paths that cannot be passed as an argument, such as systemd's
// sockets.
package sysroot

// Dir is the prefix for system paths. It is "" except in unit tests, which set it to an empty directory before they begin.
var Dir string

// Path returns an absolute system path, prefixed with Dir.
func Path(path string) string { return Dir + path }
