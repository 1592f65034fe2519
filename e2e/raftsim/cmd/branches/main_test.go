package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const sample = `package sample

type host struct{}

func Decide() func() { return host{}.rule }
func (host) rule()   { pick(1) }
func pick[T any](T)  {}
func status()        {}
`

const profile = `mode: set
example.com/sample/sample.go:5.22,5.44 1 1
example.com/sample/sample.go:6.22,6.33 1 0
example.com/sample/sample.go:7.22,7.24 0 0
example.com/sample/sample.go:8.22,8.24 0 0
`

// TestMissed checks that generic functions, and methods that are passed as values, count as part of the decision rules.
// Functions that the rules do not call must not count.
func TestMissed(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"sample.go": sample, "cover": profile} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	s, err := readSource(dir)
	if err != nil {
		t.Fatal(err)
	}

	all, err := readProfile(filepath.Join(dir, "cover"), s.decisionFunctions())
	if want := []branch{{"sample.go", 6, 22}, {"sample.go", 7, 22}}; err != nil || !slices.Equal(all.missed(), want) || all.report() == nil {
		t.Errorf("missed %v (%v), want %v and an error", all.missed(), err, want)
	}
}
