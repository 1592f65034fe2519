package advice

import (
	"slices"
	"strings"
)

// Form is a refusal, a failure or a question for a person at a terminal, who may be tired. It has only what that person
// needs now, in the operator's words: the names of hosts, and no errors of Go, JSON or internal terms. For a cluster of
// three, it fits 24 lines of 80 columns. Pipes, JSON and the journal get the whole message instead.
type Form struct {
	Verdict string // one line, without a period
	Effect  string // what it means for the clients
	Cause   string // one sentence
	// Steps begin with the likeliest and most harmless one. Each is a sentence, and may have several commands.
	Steps []Advice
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
