//go:build !linux

package generator

func tryPermissions() permissions { return permissions{} }
