package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/joiner"
)

// testCase is a case of testdata: the survivors, and the options that the operator gives.
type testCase struct {
	survivors []Survivor
	Options
}

// TestCases checks that the cases in testdata give the results in their files. After an intended change, run it with
// -rewrite and read the diff.
func TestCases(t *testing.T) {
	for _, file := range caseFiles(t) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
				c := readCase(t, d)
				switch d.Cmd {
				case "choose":
					return c.short()
				case "print":
					return c.long()
				}
				d.Fatalf(t, "there is no verb %q", d.Cmd)
				return ""
			})
		})
	}
}

func caseFiles(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases in testdata: %v", err)
	}
	return files
}

// allCases returns all cases, for tests of properties that hold in each of them.
func allCases(t *testing.T) map[string]testCase {
	t.Helper()
	all := map[string]testCase{}
	for _, file := range caseFiles(t) {
		datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
			all[d.Pos] = readCase(t, d)
			return d.Expected
		})
	}
	return all
}

func (c testCase) short() string {
	p, err := Choose(c.survivors, c.Options)
	if err != nil {
		return refusal(err)
	}
	text := fmt.Sprintf("%s becomes the cluster", p.Chosen.displayName())
	if len(p.Barred) > 0 {
		text += ", barred: " + names(p.Barred)
	}
	return text
}

func (c testCase) long() string {
	p, err := Choose(c.survivors, c.Options)
	if err != nil {
		return refusal(err)
	}
	return strings.ReplaceAll(dump(p.Explain("plan.json")), p.ID, "12345678") // a new field would change all IDs
}

// dump prints the parts of an explanation. Package recover tests how they are laid out.
func dump(e Explanation) string {
	var b strings.Builder
	fmt.Fprintln(&b, e.Summary)
	for _, m := range e.Members {
		fmt.Fprintf(&b, "  %s | %s | %s | %s\n", m.Name, m.Host, m.LastEntry, m.Role)
	}

	for _, section := range e.Sections {
		for _, item := range section.Items {
			fmt.Fprintf(&b, "%s: %s\n", section.Title, item)
		}
	}

	for i, step := range e.Steps {
		fmt.Fprintf(&b, "Step %d:\n", i+1)
		for _, part := range step {
			fmt.Fprintf(&b, "  %s\n", part.Text)
			if part.Command != "" {
				fmt.Fprintf(&b, "    %s\n", part.Command)
			}
		}
	}
	return b.String()
}

func refusal(err error) string {
	var r *Refusal
	if !errors.As(err, &r) {
		return "no refusal: " + err.Error()
	}
	return fmt.Sprintf("refused: %s\n  %s\n  what to do: %s", r.Reason, r.Text, r.Hint)
}

func readCase(t *testing.T, d *datadriven.TestData) testCase {
	t.Helper()
	var c testCase
	for _, arg := range d.CmdArgs {
		switch arg.Key {
		case "lost":
			c.Lost = arg.Vals
		case "learner":
			c.Learner = true
		default:
			d.Fatalf(t, "%s is not known", arg.Key)
		}
	}

	for line := range strings.Lines(d.Input) {
		name, args, err := datadriven.ParseLine(line)
		if err != nil {
			d.Fatalf(t, "%s: %v", line, err)
		}
		c.survivors = append(c.survivors, readSurvivor(t, name, args))
	}

	return c
}

// night is when the cluster was lost.
var night = time.Date(2026, 12, 19, 3, 12, 7, 0, time.UTC)

// readSurvivor reads a line such as "n1 last=7/1042 commit=1040 members=(n1, n2, n3)".
func readSurvivor(t *testing.T, name string, args []datadriven.CmdArg) Survivor {
	t.Helper()
	s := Survivor{Format: Format, Taken: night.Add(time.Hour), Written: night, Host: "host-" + name, Unit: "etcd.service", DataDir: "/var/lib/etcd",
		Etcd: joiner.Release{Version: joiner.Version{Major: 3, Minor: 6}, Patch: 16}, Cluster: 0xc1, Member: idOf(name), Name: name,
		Members: members("n1", "n2", "n3"), LastTerm: 7, LastIndex: 1000, Commit: 1000, Checksum: "c0ffee00"}
	damaged := false
	for _, arg := range args {
		switch text := strings.Join(arg.Vals, ","); arg.Key {
		case "last":
			term, index, _ := strings.Cut(text, "/")
			s.LastTerm, s.LastIndex = number(t, term), number(t, index)
			s.Commit = min(s.Commit, s.LastIndex)
		case "members":
			s.Members = members(arg.Vals...)
		case "next":
			s.Next = members(arg.Vals...)
		case "left":
			s.Left = &Left{Time: night, Voters: members(arg.Vals...)}
		case "later":
			s.Taken = s.Taken.Add(time.Hour)
		case "group":
			s.Group = true
		case "damaged":
			damaged = true
		default:
			set(t, &s, arg.Key, text)
		}
	}

	if s = s.Sealed(); damaged {
		s.LastIndex++
	}

	return s
}

// set gives a field its value, by its name in JSON.
func set(t *testing.T, s *Survivor, name, value string) {
	t.Helper()
	v := reflect.ValueOf(s).Elem()
	for i := range v.NumField() {
		tag, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
		f := v.Field(i).Addr().Interface()
		if tag == name && (json.Unmarshal([]byte(strconv.Quote(value)), f) == nil || json.Unmarshal([]byte(value), f) == nil) {
			return
		}
	}
	t.Fatalf("a survivor has no %s=%s", name, value)
}

func number(t *testing.T, text string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// members reads a list such as n1, n2, learner-n4.
func members(names ...string) []Member {
	var list []Member
	for _, name := range names {
		name, learner := strings.CutPrefix(name, "learner-")
		list = append(list, Member{ID: idOf(name), Name: name, PeerURLs: []string{"http://10.0.0." + strings.TrimPrefix(name, "n") + ":2380"}, Learner: learner})
	}
	return list
}

func idOf(name string) joiner.ID {
	number, _, _ := strings.Cut(strings.TrimPrefix(name, "n"), ";")
	id, err := joiner.ParseID("a" + number)
	if err != nil {
		panic(err)
	}
	return id
}

// TestOrder: the order of the files makes no difference, and the plan and its files survive a round trip through JSON.
func TestOrder(t *testing.T) {
	for at, c := range allCases(t) {
		want, wantErr := Choose(c.survivors, c.Options)
		for range 5 {
			rand.Shuffle(len(c.survivors), func(i, j int) { c.survivors[i], c.survivors[j] = c.survivors[j], c.survivors[i] })
			if got, err := Choose(c.survivors, c.Options); !reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil) {
				t.Fatalf("%s: another order leads to %+v, %v, want %+v, %v", at, got, err, want, wantErr)
			}
		}
		if wantErr != nil {
			continue
		}
		b, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var again Plan
		if err := json.Unmarshal(b, &again); err != nil || !again.Intact() || !reflect.DeepEqual(again, want) {
			t.Errorf("%s: %+v (%v) in JSON, want %+v", at, again, err, want)
		}
		again.Chosen = want.Survivors[len(want.Survivors)-1]
		if len(want.Survivors) > 1 && again.Intact() {
			t.Errorf("%s: the plan is intact with another choice", at)
		}
	}
}
