package format

import "fmt"

// Bytes formats a size in kB, MB or GB, with one decimal.
func Bytes(bytes int64) string {
	n := float64(bytes)
	units := []string{"kB", "MB", "GB"}
	for n /= 1000; n >= 1000 && len(units) > 1; n /= 1000 {
		units = units[1:]
	}
	return fmt.Sprintf("%.1f %s", n, units[0])
}

// Count returns a number followed by the singular or the plural of a noun.
func Count[N int | uint64](n N, one, many string) string {
	if n == 1 {
		return fmt.Sprintf("1 %s", one)
	}
	return fmt.Sprintf("%d %s", n, many)
}
