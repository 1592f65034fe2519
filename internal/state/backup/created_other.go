//go:build !linux

package backup

import "time"

// createdAt returns zero, because members run only on Linux.
func createdAt(string) time.Time { return time.Time{} }
