// Slowest reads the output of go test -json, and prints the ten tests that ran longest. The time that a
// test waited for a slot (see harness/slots) is not counted.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const shown = 10

func main() {
	seconds, err := read(os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "slowest:", err)
		os.Exit(1)
	}
	tests := slices.SortedFunc(maps.Keys(seconds), func(a, b string) int { return cmp.Compare(seconds[b], seconds[a]) })
	for _, test := range tests[:min(shown, len(tests))] {
		fmt.Printf("%5.0fs %s\n", seconds[test], test)
	}
}

// read returns how many seconds each test ran, by "SUITE TEST".
func read(r io.Reader) (map[string]float64, error) {
	seconds := map[string]float64{}
	for events := json.NewDecoder(r); ; {
		var e struct {
			Package, Test, Output string
			Elapsed               float64
		}
		if err := events.Decode(&e); errors.Is(err, io.EOF) {
			return seconds, nil
		} else if err != nil {
			return nil, err
		}
		if e.Test != "" {
			seconds[path.Base(e.Package)+" "+e.Test] += e.Elapsed - waited(e.Output)
		}
	}
}

// waited returns the seconds in a message about the wait for a slot, and 0 for any other line.
func waited(line string) (seconds float64) {
	_, message, _ := strings.Cut(line, ": ")
	if _, err := fmt.Sscanf(message, slots.WaitedFormat, &seconds); err != nil {
		return 0
	}
	return seconds
}
