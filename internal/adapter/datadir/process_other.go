//go:build !linux

package datadir

// Process returns 0, because finding the process that has the database open is only implemented for Linux.
func Process(string) int { return 0 }

// Spares returns known == false, because reading the creation time of a file is only implemented for
// Linux.
func Spares(string, string) (spares []string, known bool) { return nil, false }
