package advice

import (
	"slices"
	"strings"
)

// Form is a trouble, a refusal or a question for a person, who may be tired. It has only what that person
// needs now, in the operator's words: the names of hosts, and no errors of Go, JSON or internal terms. For a cluster of
// three, it fits 24 lines of 80 columns.
type Form struct {
	Verdict string // one line, without a period
	Effect  string // what it means for the clients
	Cause   string // one sentence
	// Message takes the place of Cause if nobody has written one. It is the text of the error, with its commands.
	Message Advice
	// Steps begin with the likeliest and most harmless one. Each is a sentence, and may have several commands.
	Steps []Advice
	Notes []string // for the reader who looks further, such as a reason code
	// Details are for a pipe and for -v, such as the whole error.
	Details []Advice
}

// Rerun is a step of a Form that asks for the same command again. The text has no final period. Only the command-line
// interface knows that command, and adds it with WithCommandLine.
func Rerun(text string) Advice { return Advice{{Text: text + ".", rerun: text}} }

// WithCommandLine gives each step from Rerun its command.
func (f Form) WithCommandLine(line Advice) Form {
	f.Steps = slices.Clone(f.Steps)
	for i, step := range f.Steps {
		if len(step) == 1 && step[0].rerun != "" {
			f.Steps[i] = Of("%s: %s", step[0].rerun, line)
		}
	}
	return f
}

// AsSteps divides advice into the steps of a Form. Words after the only command explain it, and stay with it.
func (a Advice) AsSteps() []Advice {
	if clauses := a.Clauses(); len(clauses) < 2 || clauses[1].HasCommand() {
		return clauses
	}
	return []Advice{a}
}

// FreeDiskSpace is the first step for a full disk. Without a directory, its command lists all disks.
func FreeDiskSpace(dirs ...string) Advice {
	return Of("free some space, but delete nothing in etcd's data directory. To see how much is left, run: `%s`",
		Args(append([]string{"df", "-h"}, dirs...)...))
}

// WithPreface puts a remark in parentheses before the advice.
func (a Advice) WithPreface(remark string) Advice {
	a = Join(" ", Text("("+remark+")"), a)
	a[0].preface = remark
	return a
}

// CutPreface reverses WithPreface, because a terminal begins with the steps.
func (a Advice) CutPreface() (rest Advice, remark string) {
	if len(a) == 0 || a[0].preface == "" {
		return a, ""
	}

	rest = slices.Clone(a)
	rest[0].Text = strings.TrimPrefix(a[0].Text, "("+a[0].preface+") ")
	rest[0].preface = ""
	return rest, a[0].preface
}

// Reworded replaces a part of the text, but never of a command.
func (a Advice) Reworded(old, replacement string) Advice {
	a = slices.Clone(a)
	for i := range a {
		a[i].Text = strings.ReplaceAll(a[i].Text, old, replacement)
	}
	return a
}

// Clauses divides advice after each command that ends a sentence or a clause, so that a terminal can number the parts.
func (a Advice) Clauses() (clauses []Advice) {
	var clause Advice
	for i, s := range a {
		rest, endsClause := cutClauseEnd(s.Text)
		if i > 0 && endsClause {
			clauses, clause = append(clauses, clause), nil
			s.Text = rest
		}
		if s.Text+s.Command != "" {
			clause = append(clause, s)
		}
	}

	if clause != nil {
		clauses = append(clauses, clause)
	}
	return slices.Clip(clauses)
}

func cutClauseEnd(text string) (rest string, found bool) {
	for _, end := range []string{"; ", ". "} {
		if rest, found := strings.CutPrefix(text, end); found {
			return rest, true
		}
	}
	return text, false
}
