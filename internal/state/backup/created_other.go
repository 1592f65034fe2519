//go:build !linux

package backup

import "time"

// fileTimes returns zero, because members run only on Linux.
func fileTimes(string) (born, changed time.Time) { return born, changed }
