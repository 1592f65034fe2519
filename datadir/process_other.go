//go:build !linux

package datadir

// Process returns 0: only Linux tells which process has the database open.
func Process(string) int { return 0 }

// Spares knows nothing: only Linux is asked when a file was created.
func Spares(string, string) (spares []string, known bool) { return nil, false }
