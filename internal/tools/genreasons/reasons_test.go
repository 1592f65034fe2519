package main

import (
	"os"
	"path/filepath"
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

	seen, err := readOutcomes()
	if err != nil {
		t.Fatal(err)
	}

	// A step fails while Run carries it out, and the cases only decide.
	seen["step-failed"] = []outcome{{exit: "75"}, {exit: "78"}}

	for _, r := range c.reasons {
		if len(seen[r.code]) == 0 {
			t.Errorf("no case in joiner/testdata reaches %s", r.code)
		} else if exits := exitsOf(seen[r.code]); !slices.Equal(r.exits, exits) {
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

	page := troubleshooting(c, nil)
	for _, r := range c.reasons {
		if n := strings.Count(page, "\n### `"+r.code+"`\n") + strings.Count(page, `<a id="`+r.code+`">`); n != 1 {
			t.Errorf("%s has %d anchors, want one", r.code, n)
		}
	}
}

func exitsOf(outcomes []outcome) (exits []string) {
	for _, o := range outcomes {
		if o.exit != "" {
			exits = append(exits, o.exit)
		}
	}
	return sortedSet(exits)
}

func TestSample(t *testing.T) {
	for _, c := range []struct {
		texts []string
		want  string
	}{
		{[]string{"the size of its token", "the first", "the second"}, "the first"},
		{[]string{`discovery "http://disco/1"`}, `discovery "http://disco/1"`},
		{[]string{"http://localhost:2380 and http://10.0.0.1:2380"}, "http://localhost:2380 and https://10.0.0.1:2380"},
		{[]string{"http://10.0.0.1:2380, but n2 uses https"}, "http://10.0.0.1:2380, but n2 uses https"},
	} {
		var outcomes []outcome
		for _, text := range c.texts {
			outcomes = append(outcomes, outcome{text: text})
		}
		if got, _ := new(reason).sample(outcomes); got.text != c.want {
			t.Errorf("%q: got %q, want %q", c.texts, got.text, c.want)
		}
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
