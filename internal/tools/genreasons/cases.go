package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// outcome is one step in the expected output of a case.
type outcome struct {
	step   string
	reason string
	detail string // a more exact reason, if the step has one
	exit   string // empty for 0
	text   string // only the last step of a case shows its text
}

// stepLine is a step as the cases show it, such as "refuse: full (exit 75)", and its text.
var stepLine = regexp.MustCompile(`(?m)^([a-z-]+): ([a-z-]+)(?: detail=([a-z-]+))?.*?(?: \(exit (\d+)\))?$(?:\n  (.+))?`)

// readOutcomes returns the outcomes of all cases of joiner, by the most exact reason code.
// TestCases in that package makes sure that they are what the rules decide.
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
			o := outcome{step: m[1], reason: m[2], detail: m[3], exit: m[4], text: m[5]}
			code := cmp.Or(o.detail, o.reason)
			seen[code] = append(seen[code], o)
		}
	}

	return seen, nil
}

// sample returns the outcome that illustrates a reason: the first one whose text is closest to what a host logs if it
// was configured by the command setup. If the reason can end a run, only outcomes that end a run are considered.
func (r *reason) sample(outcomes []outcome) (outcome, bool) {
	var fitting []outcome
	for _, o := range outcomes {
		if o.text != "" && (o.exit != "") == (len(r.exits) > 0) {
			o.text = withTLS(o.text)
			fitting = append(fitting, o)
		}
	}
	if len(fitting) == 0 {
		return outcome{}, false
	}
	distance := func(o outcome) int { return len(notFromSetup.FindAllString(o.text, -1)) }
	return slices.MinFunc(fitting, func(a, b outcome) int { return distance(a) - distance(b) }), true
}

var (
	// notFromSetup matches the words that a host does not log if it was configured by the command setup.
	notFromSetup = regexp.MustCompile(`token|disco|founders registered|http://|--initial-cluster|SRV|ELASTIC_ETCD_(DISCOVERY|ENDPOINTS|INITIAL)`)
	// plainAddress matches the start of a URL with http and an IP address.
	plainAddress = regexp.MustCompile(`http(://[\d\[])`)
	// aboutScheme matches a text that names a scheme outside a URL.
	aboutScheme = regexp.MustCompile(`\bhttps?([^:s]|$)`)
)

// withTLS gives the addresses in a text the scheme of the README's cluster. Most cases use http,
// and the scheme only matters in a text that is about schemes, which is left unchanged.
func withTLS(text string) string {
	if aboutScheme.MatchString(text) {
		return text
	}
	return plainAddress.ReplaceAllString(text, "https$1")
}

// logLine returns the outcome as the log shows it, without the time.
func (o outcome) logLine() string {
	text := o.text
	if o.detail != "" {
		text += " detail=" + o.detail
	}
	if o.step == "refuse" {
		return fmt.Sprintf("error   %s exit=%s reason=%s step=%s", text, o.exit, o.reason, o.step)
	}
	return fmt.Sprintf("info    %s reason=%s step=%s", text, o.reason, o.step)
}
