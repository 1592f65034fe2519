// Package screentest compares what results draw with transcripts.
package screentest

import (
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// Run draws each result that the file names on a terminal of 80 columns, or for a pipe if the argument
// "details" follows its name. go test -rewrite updates the file.
func Run(t *testing.T, file string, results map[string]screen.Drawer) {
	t.Helper()
	datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
		result, found := results[d.Cmd]
		if !found {
			d.Fatalf(t, "the test has no result %q", d.Cmd)
		}
		if d.HasArg("details") {
			return screen.Pipe.Render(result)
		}
		return screen.Terminal{Width: 80}.Render(result)
	})
}
