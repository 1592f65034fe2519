package statedir

import (
	"os"
	"testing"
)

func TestJobFormat(t *testing.T) {
	const sample = "testdata/unfinished-1.json"
	f := JobFileOf(t.TempDir())
	_, err := f.Begin(JobFile(sample).Read())
	must(t, err)

	got, err := os.ReadFile(string(f))
	must(t, err)
	want, err := os.ReadFile(sample)
	must(t, err)
	if string(got) != string(want) {
		t.Errorf("the sample is written back as %s, want %s", got, want)
	}
}

func TestCommandFinishesOnlyItsOwnJob(t *testing.T) {
	f := JobFileOf(t.TempDir())
	_, err := f.Begin(Job{Args: []string{"restore", "latest"}})
	must(t, err)

	must(t, f.Finish("setup"))
	if got := f.Read().Command(); got != "restore" {
		t.Errorf("the job is %q, want restore", got)
	}
}
