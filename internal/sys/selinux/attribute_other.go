//go:build !linux

package selinux

func attribute(string) []byte { return nil }
