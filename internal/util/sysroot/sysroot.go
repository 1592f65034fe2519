// Package sysroot locates the fixed paths of the machine that no caller can pass down, such as the sockets
// of systemd.
package sysroot

// Dir is "" outside of unit tests, which set a directory without files before they begin.
var Dir string

// Path returns where an absolute path of the machine is.
func Path(path string) string { return Dir + path }
