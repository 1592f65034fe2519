package incident

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	rewrite = flag.Bool("rewrite", false, "rewrite the analyses in the recordings")
	casesIn = flag.String("cases", "testdata", "the directory of the recordings")
)

// recording is a file written by the end-to-end tests. It lists the injected faults, the gaps in which no client could
// write, and the spans that the hosts recorded. The expected analysis follows below a divider.
type recording struct {
	Input
	path, content, analysis string
	causes                  []Cause
	culprits                []string
	gaps                    []Period
}

const divider = "---\n"

func readRecordings(t *testing.T) (all []recording) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(*casesIn, "*.txt"))
	if len(paths) == 0 {
		t.Fatal("no recordings")
	}

	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		r := recording{path: path}
		r.content, r.analysis, _ = strings.Cut(string(content), divider)
		for line := range strings.Lines(r.content) {
			if err := r.parse(line); err != nil {
				t.Fatalf("%s: %v", path, err)
			}
		}
		all = append(all, r)
	}

	return all
}

func (r *recording) parse(line string) error {
	at := func(text string) time.Time { t, _ := time.Parse(time.RFC3339, text); return t }
	switch words := strings.Fields(line); {
	case len(words) == 0:
	case words[0] == "truth:":
		r.causes, r.culprits = []Cause{Cause(words[1])}, words[2:]
	case words[0] == "fault:":
		r.causes, r.culprits = append(r.causes, Cause(words[1])), append(r.culprits, words[4:]...)
	case words[0] == "gap:":
		r.gaps = append(r.gaps, Period{at(words[1]), at(words[2])})
	case words[0] == "now:":
		r.Now = at(words[1])
	case words[0] == "member:":
		id, _ := joiner.ParseID(words[1])
		r.Members = append(r.Members, joiner.Member{ID: id, Name: words[2]})
	default:
		r.Spans = append(r.Spans, Span{})
		return json.Unmarshal([]byte(line), &r.Spans[len(r.Spans)-1])
	}

	return nil
}

func text(a Analysis) string {
	var b strings.Builder
	for _, o := range a.Outages {
		fmt.Fprintf(&b, "%s to %s outage of %s to %s: %s\n", o.From.UTC().Format(time.TimeOnly), o.To.UTC().Format(time.TimeOnly), roundDuration(o.AtLeast), roundDuration(o.AtMost), o.Summary)
	}

	for _, i := range a.Incidents {
		fmt.Fprintf(&b, "%s %s: %s", i.Time.UTC().Format(time.TimeOnly), i.Cause, i.Summary)
		for _, flag := range []struct {
			set  bool
			text string
		}{{i.Exact, "exact"}, {i.Lasted > 0, roundDuration(i.Lasted).String()}, {i.Ongoing, "ongoing"}, {i.Election, "election"}} {
			if flag.set {
				fmt.Fprintf(&b, " [%s]", flag.text)
			}
		}
		b.WriteString("\n")
		for _, line := range i.Evidence {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}

	return b.String()
}

// clientError is the measurement error of the times at which the gaps begin and end.
const clientError = 1500 * time.Millisecond

// mistakes returns the incidents whose cause or member differs from the injected faults, and the outages that match no
// gap.
func (r recording) mistakes(a Analysis) (found []string) {
	for _, i := range a.Incidents {
		// If two members are paused and the third does not report, they cannot tell that they missed each other.
		awaited := i.Cause == Unknown && slices.Contains(i.Evidence, notReported)
		blamed := i.Member.ID == 0 || awaited || slices.Contains(r.culprits, i.Member.Name)
		if !blamed || (i.Cause != Unknown && !slices.Contains(r.causes, i.Cause)) {
			found = append(found, i.Summary)
		}
	}

	for _, o := range a.Outages {
		fits := func(gap Period) bool {
			shared := o.widened(clientError, clientError).overlap(gap).Length()
			return shared > 0 && o.AtLeast <= shared+clientError && gap.Length() <= o.AtMost+max(clientError, gap.Length()/4)
		}
		if watched := !r.Now.IsZero(); watched && !slices.ContainsFunc(r.gaps, fits) {
			found = append(found, fmt.Sprintf("an outage of %s to %s at %s", o.AtLeast, o.AtMost, o.From))
		}
	}

	return found
}

func TestRecordings(t *testing.T) {
	for _, r := range readRecordings(t) {
		a := Analyze(r.Input)
		if wrong := r.mistakes(a); len(wrong) > 0 {
			t.Errorf("%s: wrong findings: %q", r.path, wrong)
		}
		if *rewrite {
			if err := os.WriteFile(r.path, []byte(r.content+divider+text(a)), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if text(a) != r.analysis {
			t.Errorf("%s: got\n%swant\n%s", r.path, text(a), r.analysis)
		}
	}
}

// Hosts upload their spans at different times, and some never do. Missing spans may make a cause unknown, but must not
// lead to a wrong one.
func TestMissingSpansCauseNoWrongDiagnosis(t *testing.T) {
	for _, r := range readRecordings(t) {
		for subset := range 1 << len(r.Members) {
			part := r.Input
			part.Spans = filter.Keep(r.Spans, func(s Span) bool {
				return subset&(1<<slices.IndexFunc(r.Members, func(m joiner.Member) bool { return m.ID == s.Member })) != 0
			})
			if wrong := r.mistakes(Analyze(part)); len(wrong) > 0 {
				t.Errorf("%s, hosts %03b: wrong findings: %q", r.path, subset, wrong)
			}
		}
	}
}

// incidents analyzes spans a day after noon.
func incidents(spans []Span, members []joiner.Member, since time.Time) []Incident {
	return Analyze(Input{Spans: spans, Members: members, Window: Period{From: since}, Now: noon.Add(24 * time.Hour)}).Incidents
}
