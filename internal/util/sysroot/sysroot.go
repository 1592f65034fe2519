// Package sysroot lets unit tests redirect fixed system paths that cannot be passed as an argument, such as systemd's
// sockets.
package sysroot

// Dir is "" outside of unit tests, which set a directory without files before they begin.
var Dir string

// Path returns where an absolute path of the machine is.
func Path(path string) string { return Dir + path }
