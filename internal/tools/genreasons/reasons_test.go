package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	files, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		if got, err := os.ReadFile(filepath.Join(root, name)); err != nil {
			t.Error(err)
		} else if string(got) != want {
			t.Errorf("%s is stale: run go generate ./internal/tools/genreasons", name)
		}
	}
}

// The catalogue and the cases of joiner have the same reasons, with the same exit codes.
func TestCatalogueAgreesWithCases(t *testing.T) {
	c, err := readCatalogue()
	if err != nil {
		t.Fatal(err)
	}

	seen := exitsInCases(t)

	// A step fails while Run carries it out, and the cases only decide.
	seen["step-failed"] = []string{"75", "78"}

	for _, r := range c.reasons {
		if exits, isReached := seen[r.code]; !isReached {
			t.Errorf("no case in joiner/testdata reaches %s", r.code)
		} else if !slices.Equal(r.exits, exits) {
			t.Errorf("the rules of %s name the exit codes %v, but its cases end with %v", r.code, r.exits, exits)
		}
		delete(seen, r.code)
	}

	for code := range seen {
		t.Errorf("a case reaches %s, which has no entry in catalogue.txt", code)
	}
}

// The program prints links to the reasons, so each needs an anchor, whether it has an entry or only an item in the
// list.
func TestEachReasonHasOneAnchor(t *testing.T) {
	c, err := readCatalogue()
	if err != nil {
		t.Fatal(err)
	}

	page := troubleshooting(c)
	for _, r := range c.reasons {
		if n := strings.Count(page, "\n### `"+r.code+"`\n") + strings.Count(page, `<a id="`+r.code+`">`); n != 1 {
			t.Errorf("%s has %d anchors, want one", r.code, n)
		}
	}
}

// stepLine is a step as the cases show it, such as "refuse: full (exit 75)".
var stepLine = regexp.MustCompile(`(?m)^[a-z-]+: ([a-z-]+)(?: detail=([a-z-]+))?.*?(?: \(exit (\d+)\))?$`)

// exitsInCases has an entry for each reason that a case of joiner reaches, with its sorted exit statuses other than 0.
// TestCases in that package makes sure that the cases show what the rules decide.
func exitsInCases(t *testing.T) map[string][]string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "joiner/testdata/*.txt"))
	if err != nil {
		t.Fatal(err)
	}

	exits := map[string][]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range stepLine.FindAllStringSubmatch(string(text), -1) {
			reason, detail, status := m[1], m[2], m[3]
			code := cmp.Or(detail, reason)
			statuses := exits[code]
			if status != "" {
				statuses = sortedSet(append(statuses, status))
			}
			exits[code] = statuses
		}
	}

	return exits
}

func TestDecisionTable(t *testing.T) {
	c, err := parse(`Situation: join | Joining
Family: Size
About: Too many.
Reason: full | Full
Means: No room.
Rule: join | refuse (75) | One condition.
Rule: join | refuse (75) | Another one.
Do: Grow.
Reason: room | Room
Means: There is room.
Rule: join | add this host
Reason: late | Late
Means: Too late.
Rule: join | refuse (75)
Do: Hurry.
`)
	if err != nil {
		t.Fatal(err)
	}

	want := "| add this host | [`room`](troubleshooting.md#room) |\n" +
		"| refuse (75) | [`full`](troubleshooting.md#full), [`late`](troubleshooting.md#late) |\n"
	if got := decisionTable(c); !strings.HasSuffix(got, "|---|---|\n"+want) {
		t.Errorf("got\n%s\nwant the rows\n%s", got, want)
	}
}

func TestMistakesInTheCatalogue(t *testing.T) {
	const start = "Situation: join | Joining\nFamily: Size\nAbout: Too\n  many.\nReason: full | Full\nMeans: No room.\n"
	for rest, want := range map[string]string{
		"":                          "full has no Rule",
		"Rule: join | refuse (75)":  "full ends a run, and has no Do",
		"Rule: leave | refuse (75)": `:7: there is no situation "leave"`,
		"Rule: join":                "is not KEYS | RESULT | TEXT",
		"Reason: full | Other":      "full has an entry already",
		"Reason: room":              "is not CODE | CONSTANT",
		"Remedy: Wait.":             `the field "Remedy" is unknown`,
		"Means: A second meaning.":  "out of place",
		"Family: Other":             `"Other" has no About`,
	} {
		if _, err := parse(start + rest); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", rest, err, want)
		}
	}
}
