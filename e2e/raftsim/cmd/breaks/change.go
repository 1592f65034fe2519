package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// change is one break: it replaces the text old in a file with new. A break may also have the script of a history,
// which must then fail with a message that contains the text in shows.
type change struct{ name, file, old, new, history, shows string }

var format = regexp.MustCompile(`^(.+)\n(.+)\n-(.+)\n\+(.+)(?:\nhistory: (.+)\nshows: (.+))?$`)

// readChanges reads testdata/breaks.txt, whose first block is a comment.
func readChanges() (all []change, err error) {
	text, err := os.ReadFile("testdata/breaks.txt")
	if err != nil {
		return nil, err
	}
	for _, block := range strings.Split(strings.TrimSpace(string(text)), "\n\n")[1:] {
		m := format.FindStringSubmatch(block)
		if m == nil {
			return nil, fmt.Errorf("%q does not consist of the four lines NAME, FILE, -OLD and +NEW", block)
		}
		all = append(all, change{m[1], m[2], m[3], m[4], m[5], m[6]})
	}
	return all, nil
}

// overlay writes the mutated source file to dir, and returns the path of an overlay file for "go test -overlay".
func (c change) overlay(dir string) (string, error) {
	path, err := filepath.Abs(filepath.Join("../..", c.file))
	if err != nil {
		return "", err
	}

	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}

	if n := strings.Count(string(source), c.old); n != 1 {
		return "", fmt.Errorf("%s contains %q %d times, but must contain it once", c.file, c.old, n)
	}

	broken := filepath.Join(dir, filepath.Base(c.file))
	overlay := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(broken, []byte(strings.Replace(string(source), c.old, c.new, 1)), 0o600); err != nil {
		return "", err
	}

	list, err := json.Marshal(map[string]any{"Replace": map[string]string{path: broken}})
	if err != nil {
		return "", err
	}

	return overlay, os.WriteFile(overlay, list, 0o600)
}
