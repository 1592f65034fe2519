package docs

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
)

// endToEndTranscripts show the guide's commands on real hosts, at a terminal of 80 columns.
const endToEndTranscripts = "e2e/suite/systemd/transcripts/testdata/*.80.txt"

// galleryTranscripts show the screens of common troubles, on real hosts too.
const galleryTranscripts = "e2e/suite/systemd/gallery/testdata/*.txt"

// tutorial needs no transcript, because e2e/suite/systemd/tutorial compares each of its outputs with the real one.
const tutorial = "docs/tutorial.md"

// unitTranscripts has the screens that those hosts do not show, by the beginning of their command.
var unitTranscripts = map[string][]string{
	"elastic-etcd adopt":            {"internal/command/adopt/testdata/screen.txt"},
	"elastic-etcd doctor":           {"internal/command/doctor/testdata/screen", "internal/ops/firstaid/testdata/screens.txt"},
	"elastic-etcd restore --remote": {"internal/command/remoterestore/testdata/screens.txt"},
}

// TestSamples: each output of elastic-etcd in the README and the guide is an excerpt of a transcript.
func TestSamples(t *testing.T) {
	enterModule(t)
	var recorded []page.Run
	for _, file := range append(glob(t, endToEndTranscripts), glob(t, galleryTranscripts)...) {
		recorded = append(recorded, page.ParseTranscript(read(t, file))...)
	}

	for _, file := range append(glob(t, "docs/*.md"), "README.md") {
		if file == tutorial {
			continue
		}
		for _, block := range page.Blocks(t, file) {
			for _, sample := range block.Runs() {
				if isScreen(sample) {
					checkSample(t, block.Place, sample, recorded)
				}
			}
		}
	}
}

func isScreen(sample page.Run) bool {
	printsOnlyURL := strings.HasPrefix(sample.Command, "elastic-etcd discovery new")
	return sample.Output != "" && strings.HasPrefix(sample.Command, "elastic-etcd ") && !printsOnlyURL
}

func checkSample(t *testing.T, place string, sample page.Run, recorded []page.Run) {
	t.Helper()
	var sources []string
	for _, run := range recorded {
		if strings.Fields(run.Command)[1] == strings.Fields(sample.Command)[1] {
			sources = append(sources, run.Output)
		}
	}

	for command, files := range unitTranscripts {
		for _, file := range files {
			if strings.HasPrefix(sample.Command, command) {
				sources = append(sources, read(t, file))
			}
		}
	}

	excerpt := page.Block{Output: "...\n" + sample.Output + "\n..."}
	if !slices.ContainsFunc(sources, func(source string) bool { return excerpt.Compare(source) == nil }) {
		t.Errorf("%s: no transcript has this output of %s. Paste it from one of these:\n\n%s", place, sample.Command, strings.Join(sources, "\n\n"))
	}
}

func glob(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}
