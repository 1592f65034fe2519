//go:build !linux

package mounts

// NoExec is false, because the mount options of other systems are not read.
func NoExec(string) bool { return false }
