//go:build !linux

package datadir

// checkMovable always returns nil: the rename itself fails if it is impossible.
func checkMovable(string) error { return nil }
