package main

import "testing"

// TestBreaksFit checks that each mutation still applies to a line of the source.
func TestBreaksFit(t *testing.T) {
	t.Chdir("../..")
	changes, err := readChanges()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range changes {
		if _, err := c.overlay(t.TempDir()); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
