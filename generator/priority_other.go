//go:build !linux

package generator

func probePermissions() permissions { return permissions{} }
