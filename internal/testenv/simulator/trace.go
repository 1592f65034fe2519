package simulator

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Trace is a record of what hosts did to the members of a real cluster. Check compares it with the simulator.
// trace_test.go has an example.
//
// Times are relative to the start of the record. Members are numbered in the order in which they were added. Initial
// member n is on host n.
type Trace struct {
	Version Version
	Log     []Change // the committed changes, in the order of the raft log
	Servers []Server
	Calls   []Call
	Lists   []MemberList
}

// Change is a change of the members. As text: "found 3", "publish 1", "add voter at 4",
// "add learner at 4", "promote 5", "remove 2" or "update 2 at 7".
type Change struct {
	Verb string
	N    int // the member. found: the number of initial members
	Host int // add, update: the host whose URL the member gets
}

// Span is a time interval. If it is open-ended, To is Forever.
type Span struct{ From, To time.Duration }

// Forever is later than all other times.
const Forever time.Duration = math.MaxInt64

// Server is what the test knows about a host's etcd process during an interval.
type Server struct {
	Host int
	Span
	State string // up, down, or unsure: it is frozen, or its network has faults
}

// Call is a change that a host requested.
type Call struct {
	Host int
	Span
	Change
	Seen   []int  // the members on which the decision was based
	Lock   int64  // the revision of the membership lock that covers the change, 0 = none
	Answer string // the verdict of etcd. unknown: etcd may have made the change. unasked: the host sent no request
}

// MemberList is a member list that a host received, and that a quorum confirmed, at some time during the span. Learners
// have the suffix l. Members that have not published their URLs yet have the suffix *.
type MemberList struct {
	Host int
	Span
	Members []string
}

// change returns the change for a simulated cluster.
func (c Change) change() change {
	p := change{what: c.Verb[0], id: joiner.ID(c.N), learner: c.Verb == "add learner"}
	if c.Host != 0 {
		p.peerURLs = []string{URL(c.Host)}
	}
	return p
}

func (c Change) String() string {
	text := c.Verb
	if c.N != 0 {
		text += fmt.Sprint(" ", c.N)
	}
	if c.Host != 0 {
		text += fmt.Sprint(" at ", c.Host)
	}
	return text
}

func parseChange(text string) (c Change) {
	text, host, _ := strings.Cut(text, " at ")
	c.Host = number(host)
	if i := strings.LastIndex(text, " "); i > 0 && number(text[i+1:]) != 0 {
		text, c.N = text[:i], number(text[i+1:])
	}
	c.Verb = text
	return c
}

func number(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}

func (s Span) String() string {
	if s.To == Forever {
		return seconds(s.From) + "-"
	}
	return seconds(s.From) + "-" + seconds(s.To)
}

func seconds(d time.Duration) string {
	return strconv.FormatFloat(float64(d.Milliseconds())/1000, 'f', -1, 64)
}

func parseSpan(text string) Span {
	from, to, _ := strings.Cut(text, "-")
	s := Span{To: Forever}
	s.From, _ = time.ParseDuration(from + "s")
	if to != "" {
		s.To, _ = time.ParseDuration(to + "s")
	}
	return s
}

// String returns the trace as text. ParseTrace reads it.
func (t Trace) String() string {
	var b strings.Builder
	line := func(cells ...any) {
		text := make([]string, len(cells))
		for i, c := range cells {
			text[i] = strings.Trim(fmt.Sprint(c), "[]") // of lists
		}
		b.WriteString(strings.Join(text, " | ") + "\n")
	}

	if t.Version != (Version{}) {
		line("etcd", t.Version)
	}

	for _, c := range t.Log {
		line("log", c)
	}

	for _, s := range t.Servers {
		line("server", s.Host, s.Span, s.State)
	}

	for _, c := range t.Calls {
		line("call", c.Host, c.Span, c.Change, c.Seen, c.Lock, c.Answer)
	}

	for _, l := range t.Lists {
		line("list", l.Host, l.Span, l.Members)
	}

	return b.String()
}

// ParseTrace reads the format of String. It skips empty lines and comments.
func ParseTrace(text string) (t Trace, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		cells := strings.Split(line, "|")
		for k := range cells {
			cells[k] = strings.Join(strings.Fields(cells[k]), " ")
		}
		var one Trace
		one.add(cells)
		if got := strings.TrimSpace(one.String()); got != strings.Join(cells, " | ") {
			return t, fmt.Errorf("line %d is not part of a trace: %q is read as %q", i+1, line, got)
		}
		t.add(cells)
	}

	return t, nil
}

// add adds a line.
func (t *Trace) add(cells []string) {
	switch kind, n := cells[0], len(cells); {
	case kind == "etcd" && n == 2:
		t.Version, _ = ParseVersion(cells[1])
	case kind == "log" && n == 2:
		t.Log = append(t.Log, parseChange(cells[1]))
	case kind == "server" && n == 4:
		t.Servers = append(t.Servers, Server{number(cells[1]), parseSpan(cells[2]), cells[3]})
	case kind == "call" && n == 7:
		c := Call{Host: number(cells[1]), Span: parseSpan(cells[2]), Change: parseChange(cells[3]), Lock: int64(number(cells[5])), Answer: cells[6]}
		for id := range strings.FieldsSeq(cells[4]) {
			c.Seen = append(c.Seen, number(id))
		}
		t.Calls = append(t.Calls, c)
	case kind == "list" && n == 4:
		t.Lists = append(t.Lists, MemberList{number(cells[1]), parseSpan(cells[2]), strings.Fields(cells[3])})
	}
}
