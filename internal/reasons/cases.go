package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// outcome is one step in the expected output of a case.
type outcome struct {
	step string
	exit string // empty for 0
	text string // only the last step of a case shows its text
}

// stepLine is a step as the cases show it, such as "refuse: full (exit 75)", and its text.
var stepLine = regexp.MustCompile(`(?m)^([a-z-]+): ([a-z-]+).*?(?: \(exit (\d+)\))?$(?:\n  (.+))?`)

// readOutcomes returns the outcomes of all cases of joiner, by reason code. TestCases in
// that package makes sure that they are what the rules decide.
func readOutcomes() (map[string][]outcome, error) {
	files, err := filepath.Glob(filepath.Join(root, "joiner/testdata/*.txt"))
	if err != nil {
		return nil, err
	}
	seen := map[string][]outcome{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for _, m := range stepLine.FindAllStringSubmatch(string(text), -1) {
			seen[m[2]] = append(seen[m[2]], outcome{step: m[1], exit: m[3], text: m[4]})
		}
	}
	return seen, nil
}

// sample returns the outcome that illustrates a reason: the first that has a text. If the
// reason can end a run, it is one that does.
func (r *reason) sample(outcomes []outcome) (outcome, bool) {
	for _, o := range outcomes {
		if o.text != "" && (o.exit != "") == (len(r.exits) > 0) {
			return o, true
		}
	}
	return outcome{}, false
}

// logLine returns the outcome as the log shows it, without the time.
func (o outcome) logLine(code string) string {
	if o.step == "refuse" {
		return fmt.Sprintf("error   %s exit=%s reason=%s step=%s", o.text, o.exit, code, o.step)
	}
	return fmt.Sprintf("info    %s reason=%s step=%s", o.text, code, o.step)
}
