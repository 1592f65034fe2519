// Breaks runs the mutation tests. It applies the mutations ("breaks") in testdata/breaks.txt to the safety rules, one
// at a time, and reports which test detects each. It changes no source file, but passes an overlay to the compiler.
// Run it in the directory e2e/raftsim. It exits with status 1 if no test detects a break.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

func main() {
	only := flag.String("only", "", "cases, adapter, histories, simulator or enumeration: run only these tests")
	named := flag.String("named", "", "apply only the breaks with these words in their name")
	flag.Parse()
	if err := run(*only, *named); err != nil {
		fmt.Fprintln(os.Stderr, "breaks:", err)
		os.Exit(1)
	}
}

func run(only, named string) error {
	changes, err := readChanges()
	if err != nil {
		return err
	}
	changes = slices.DeleteFunc(changes, func(c change) bool { return !strings.Contains(c.name, named) })
	some := slices.DeleteFunc(layers(), func(l *layer) bool { return only != "" && l.name != only })
	if len(changes) == 0 || len(some) == 0 {
		return fmt.Errorf("either no break has %q in its name, or there is no layer %q", named, only)
	}
	return tryAll(changes, some)
}

func tryAll(changes []change, layers []*layer) error {
	survivors := 0
	for _, c := range changes {
		f, err := try(c, layers)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		if f.proof == "" {
			survivors++
			f.layer = "NOT FOUND"
		}
		fmt.Printf("%-12s %3.0f s  %s: %s\n", f.layer, f.took.Seconds(), c.name, f.proof)
	}

	if survivors > 0 {
		return fmt.Errorf("%d of %d breaks were not found", survivors, len(changes))
	}

	fmt.Printf("all %d breaks were found\n", len(changes))
	return nil
}

// finding says how a break was detected. Its proof is the name of the failed test or the expected line of output, and
// is empty if the break was not detected.
type finding struct {
	layer, proof string
	took         time.Duration // including the compilation and the earlier layers
}

// try applies a break, and runs the layers of tests in order until one of them fails.
func try(c change, layers []*layer) (f finding, err error) {
	dir, err := os.MkdirTemp("", "breaks-")
	if err != nil {
		return f, err
	}
	defer os.RemoveAll(dir)

	overlay, err := c.overlay(dir)
	if c.history != "" {
		layers = []*layer{historyOf(c)}
	} else if strings.HasPrefix(c.file, "internal/") {
		layers = []*layer{packageOf(c)}
	}

	for i := 0; i < len(layers) && err == nil && f.proof == ""; i++ {
		err = layers[i].find(overlay, &f)
	}

	return f, err
}
