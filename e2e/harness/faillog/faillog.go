// Package faillog adds the logs of servers to the output of a failed test. The summary of a run leaves them out, so
// that it shows the assertion that failed.
package faillog

// Suffix ends the first line of such a log.
const Suffix = ", end of the log:"

// Logger is the part of a test that Add needs.
type Logger interface {
	Helper()
	Logf(format string, args ...any)
}

// Add logs the last lines that the named server or host has written.
func Add(t Logger, name, lines string) {
	t.Helper()
	t.Logf("--- %s%s\n%s", name, Suffix, lines)
}
