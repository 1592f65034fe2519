package launch

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// config returns the configuration for expanding a word in s. It must be called within guarded.
func (b block) config(s *state, word *syntax.Word) *expand.Config {
	env := b.newExpansion(s, word)
	return &expand.Config{
		Env:      env,
		ReadDir2: b.readDir,
		CmdSubst: func(w io.Writer, c *syntax.CmdSubst) error {
			output := b.output(*s, c.Stmts)
			env.charge(len(output))
			_, err := io.WriteString(w, output)
			return err
		},
		ProcSubst: func(p *syntax.ProcSubst) (string, error) {
			path := fmt.Sprintf("/dev/fd/%d", p.Pos().Offset())
			s.written = with(s.written, path, b.output(*s, p.Stmts))
			return path, nil
		},
	}
}

// output returns what the statements print, or Unknown if that differs between branches.
func (b block) output(s state, stmts []*syntax.Stmt) string {
	if len(stmts) == 1 && stmts[0].Cmd == nil && len(stmts[0].Redirs) == 1 { // $(<file)
		return b.content(&s, b.literal(&s, stmts[0].Redirs[0].Word))
	}
	s.capture = true
	s.out = ""
	after := b.list([]state{s}, stmts)
	if len(after) == 0 || slices.ContainsFunc(after, func(a state) bool { return a.out != after[0].out }) {
		return Unknown
	}
	return after[0].out
}

// content returns the text of a file, or Unknown.
func (sim *simulator) content(s *state, path string) string {
	content, err := sim.file(s, path)
	if err != nil {
		return Unknown
	}
	return content
}

// guarded returns the result of an expansion, or unknown if it fails. The library panics on some
// forms that it does not support.
func guarded[T any](unknown T, expansion func() (T, error)) (result T) {
	defer func() {
		if recover() != nil {
			result = unknown
		}
	}()
	result, err := expansion()
	if err != nil {
		return unknown
	}
	return result
}

func (b block) expanded(s *state, word *syntax.Word, how func(*expand.Config, *syntax.Word) (string, error)) string {
	if word == nil {
		return ""
	}
	if hasCounter(word) {
		return Unknown
	}
	return guarded(Unknown, func() (string, error) { return how(b.config(s, word), word) })
}

func (b block) literal(s *state, word *syntax.Word) string {
	return b.expanded(s, word, expand.Literal)
}

func (b block) fields(s *state, words []*syntax.Word) (fields []string) {
	for _, word := range words {
		if len(fields) > maxWords {
			break
		}
		if hasCounter(word) || expandsTooMuch(word) {
			fields = append(fields, Unknown)
			continue
		}
		fields = append(fields, guarded([]string{Unknown}, func() ([]string, error) { return expand.Fields(b.config(s, word), word) })...)
	}

	if len(fields) > maxWords {
		return []string{Unknown}
	}

	return fields
}

// hasCounter reports whether a word contains arithmetic or a range such as {1..60}. Retry loops count their
// attempts with these, and simulating every attempt would reveal nothing new.
func hasCounter(word *syntax.Word) bool {
	return slices.ContainsFunc(word.Parts, func(part syntax.WordPart) bool {
		switch p := part.(type) {
		case *syntax.ArithmExp:
			return true
		case *syntax.DblQuoted:
			return hasCounter(&syntax.Word{Parts: p.Parts})
		case *syntax.Lit:
			return strings.Contains(p.Value, "{") && strings.Contains(p.Value, "..")
		}
		return false
	})
}

// assign simulates NAME=value, NAME+=value and their forms for arrays.
func (b block) assign(s *state, a *syntax.Assign, export bool) {
	if !b.spend(len(s.vars)) {
		return
	}

	old := s.Get(a.Name.Value)
	v := text(b.literal(s, a.Value))
	switch {
	case a.Index != nil:
		v = expand.Variable{Set: true, Kind: expand.Indexed, List: []string{Unknown}}
	case a.Array != nil:
		v = expand.Variable{Set: true, Kind: expand.Indexed, List: []string{}}
		if a.Append {
			v.List = append(v.List, old.List...)
		}
		for _, element := range a.Array.Elems {
			if element.Value != nil && len(v.List) <= maxWords {
				v.List = append(v.List, b.fields(s, []*syntax.Word{element.Value})...)
			}
		}
	case a.Append:
		v.Str = old.Str + v.Str
	}

	v.Exported = export
	b.spend(len(v.Str))
	_ = s.Set(a.Name.Value, v)
}

// printable shows the unknown parts of a value.
func printable(value string) string { return strings.ReplaceAll(value, Unknown, "$(...)") }
