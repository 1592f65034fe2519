package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

const failing = `
{"Action":"output","Package":"p","Test":"TestGood","Output":"    good_test.go:1: fine\n"}
{"Action":"pass","Package":"p","Test":"TestGood"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"    bad_test.go:7: m1# elastic-etcd restart\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"    bad_test.go:9: got exit code 78\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"        stderr: info copied the data\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"        error reason=etcd-runs\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"    lab.go:93: --- etcd on host1, end of the log:\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"        elected leader\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"    lab.go:80: processor time: etcd 0.5 s in 4 starts\n"}
{"Action":"output","Package":"p","Test":"TestBad/3.5","Output":"--- FAIL: TestBad/3.5 (1.00s)\n"}
{"Action":"fail","Package":"p","Test":"TestBad/3.5"}
{"Action":"fail","Package":"p","Test":"TestBad"}
{"Action":"output","Package":"p","Test":"TestSlow","Output":"panic: test timed out after 45m0s\n"}
{"Action":"fail","Package":"p"}
`

const skipping = `
{"Action":"output","Package":"e2e/suite/a","Test":"TestBoot","Output":"    a_test.go:3: NOT TESTED: a booted host needs root\n"}
{"Action":"output","Package":"e2e/suite/a","Test":"TestBoot","Output":"    lab.go:80: processor time: none\n"}
{"Action":"skip","Package":"e2e/suite/a","Test":"TestBoot"}
{"Action":"output","Package":"e2e/suite/a","Test":"TestJoin/3.5","Output":"    b_test.go:9: NOT TESTED: a booted host needs root\n"}
{"Action":"skip","Package":"e2e/suite/a","Test":"TestJoin/3.5"}
{"Action":"pass","Package":"e2e/suite/a","Test":"TestJoin/3.6/prune"}
{"Action":"pass","Package":"e2e/suite/a","Test":"TestJoin"}
{"Action":"skip","Package":"without/tests"}
`

func resultsOf(events string) *results {
	r := newResults()
	follow(strings.NewReader(events), r, newProgress(io.Discard))
	return r
}

func TestFailures(t *testing.T) {
	const timedOut = "FAIL p TestSlow: panic: test timed out after 45m0s"
	for n, want := range map[int][]string{
		0: {"FAIL p TestBad/3.5: bad_test.go:9: got exit code 78", timedOut},
		3: {"FAIL p TestBad/3.5: bad_test.go:7: m1# elastic-etcd restart", "    bad_test.go:9: got exit code 78", "    error reason=etcd-runs", timedOut},
	} {
		var got []string
		for _, test := range resultsOf(failing).failures() {
			got = append(got, test.lastMessages(n)...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%d lines for each: got %q, want %q", n, got, want)
		}
	}
}

// logRecorder collects messages as go test prints them.
type logRecorder struct{ output []string }

func (*logRecorder) Helper() {}

func (r *logRecorder) Logf(format string, args ...any) {
	text := "    life_test.go:1: " + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n        ")
	r.output = slices.AppendSeq(r.output, strings.Lines(text))
}

func TestJournalsDoNotHideAssertion(t *testing.T) {
	var r logRecorder
	r.Logf("doctor reports a risk")
	for _, host := range []string{"m1", "m2", "m3"} {
		faillog.Add(&r, "the journal of "+host, "started\nstopped")
	}

	got := (&test{pkg: "p", name: "TestLife", output: r.output}).lastMessages(maxLines)

	if want := []string{"FAIL p TestLife: life_test.go:1: doctor reports a risk"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSkips(t *testing.T) {
	var got strings.Builder
	r := resultsOf(skipping)
	r.writeSkips(&got)
	r.writeTotals(&got)
	if want := "\nSkipped:\n  a booted host needs root\n      TestBoot, TestJoin/3.5\n\n2 passed, 0 failed, 2 skipped\n"; got.String() != want {
		t.Errorf("got %q, want %q", &got, want)
	}
}

func TestExitStatus(t *testing.T) {
	for _, c := range []struct{ list, exit, wantErr string }{
		{"a TestJoin/3.6  # a comment\na TestBoot/3.6", "0", ""},
		{"a TestJoin/3.6", "1", "the tests failed"},
		{"a TestJoin/3.7", "0", "a TestJoin/3.7"},
		{"b TestJoin", "0", "b TestJoin"},
	} {
		err := reportSkipping(c.exit, options{require: listFile(t, c.list)})
		if !isError(err, c.wantErr) {
			t.Errorf("list %q, exit status %s: got %v, want %q", c.list, c.exit, err, c.wantErr)
		}
	}
}

func TestNoSkips(t *testing.T) {
	for maySkip, wantErr := range map[string]string{
		"":                           "has skipped TestBoot, TestJoin/3.5",
		"a TestBoot":                 "has skipped TestJoin/3.5",
		"a TestBoot\nb TestJoin/3.5": "has skipped TestJoin/3.5",
		"a TestBoot\na TestJoin/*":   "",
	} {
		err := reportSkipping("0", options{noSkips: true, maySkip: listFile(t, maySkip)})
		if !isError(err, wantErr) {
			t.Errorf("exceptions %q: got %v, want %q", maySkip, err, wantErr)
		}
	}
}

// reportSkipping reports on a command that prints the events of skipping, and exits with a status.
func reportSkipping(exit string, o options) error {
	o.log = os.DevNull
	o.totals = os.DevNull
	return report(io.Discard, []string{"sh", "-c", `printf %s "$0"; exit $1`, skipping, exit}, o)
}

// isError reports whether the message of err contains a text. An empty text stands for no error.
func isError(err error, text string) bool {
	if err == nil {
		return text == ""
	}
	return text != "" && strings.Contains(err.Error(), text)
}

func listFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCosts(t *testing.T) {
	r := resultsOf(`
{"Action":"attr","Package":"e2e/suite/a/b","Test":"TestJoin/3.5","Key":"slot-held","Value":"30"}
{"Action":"attr","Package":"e2e/suite/a/b","Test":"TestJoin/3.5","Key":"slot-processor-time","Value":"4"}
{"Action":"attr","Package":"e2e/suite/a/b","Test":"TestJoin/3.6","Key":"slot-held","Value":"10"}
{"Action":"attr","Package":"e2e/suite/a/b","Test":"TestJoin/3.6","Key":"slot-processor-time","Value":"6"}
`)
	if got, want := r.costs(), (slots.Costs{"a/b TestJoin": {Seconds: 30, Load: 25}}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
