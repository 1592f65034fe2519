package launch

import (
	"cmp"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/pattern"
	"mvdan.cc/sh/v3/syntax"
)

// script simulates the text of a script. If the text has no file of its own, as with sh -c, all its lines are
// attributed to the line that contains it.
func (sim *simulator) script(s state, source, file string) []state {
	parsed, err := sim.parse(source, cmp.Or(file, s.at.String()))
	if err != nil {
		sim.problem = cmp.Or(sim.problem, err)
		s.uncertainf("reads a script that does not parse: %v", err)
		return s.finish(unknownStatus)
	}
	return block{sim, file}.list([]state{s}, parsed.Stmts)
}

// block simulates the statements of one file.
type block struct {
	*simulator
	file string
}

func (b block) list(states []state, stmts []*syntax.Stmt) []state {
	for _, stmt := range stmts {
		states = b.each(states, func(s state) []state { return b.stmt(s, stmt) })
	}
	return states
}

func (b block) stmt(s state, stmt *syntax.Stmt) []state {
	if !b.enter() {
		return nil
	}
	defer b.leave()

	if b.file != "" {
		s.at = Place{b.file, int(stmt.Pos().Line())}
	}

	run := func(s state) []state { return b.redirected(s, stmt) }
	if stmt.Background {
		return b.inChild(s, run)
	}

	after := run(s)
	for i := range after {
		if stmt.Negated {
			after[i].status = after[i].status.not()
		}
	}

	return after
}

// redirected simulates a command with its redirections, and keeps track of the files that it reads and writes.
func (b block) redirected(s state, stmt *syntax.Stmt) []state {
	outer := s
	target := ""
	for _, to := range stmt.Redirs {
		if to.N != nil && to.N.Value != "0" && to.N.Value != "1" {
			continue
		}
		switch word := b.literal(&s, to.Word); to.Op {
		case syntax.RdrIn:
			s.in = b.content(&s, word)
		case syntax.WordHdoc:
			s.in = word + "\n"
		case syntax.Hdoc, syntax.DashHdoc:
			s.in = b.expanded(&s, to.Hdoc, expand.Document)
		case syntax.AppOut, syntax.AppAll:
			target, s.capture, s.out = s.abs(word), true, cmp.Or(s.written[s.abs(word)], Unknown+"\n")
		case syntax.RdrOut, syntax.RdrAll, syntax.RdrClob:
			target = s.abs(word)
			s.capture = true
			s.out = ""
		case syntax.DplOut:
			target = "/dev/null"
			s.capture = true
		}
	}

	after := b.command(s, stmt.Cmd)
	for i := range after {
		a := &after[i]
		if target != "" && !strings.HasPrefix(target, "/dev/") {
			a.written = with(a.written, target, a.out)
		}
		a.in = outer.in
		if target != "" {
			a.out, a.capture = outer.out, outer.capture
		}
	}

	return after
}

func (b block) command(s state, command syntax.Command) []state {
	switch c := command.(type) {
	case *syntax.CallExpr:
		return b.call(s, c)
	case *syntax.DeclClause:
		return b.declare(s, c)
	case *syntax.Block:
		return b.list([]state{s}, c.Stmts)
	case *syntax.Subshell:
		return b.inChild(s, func(s state) []state { return b.list([]state{s}, c.Stmts) })
	case *syntax.BinaryCmd:
		return b.binary(s, c)
	case *syntax.IfClause:
		return b.ifClause(s, c)
	case *syntax.CaseClause:
		return b.caseClause(s, c)
	case *syntax.ForClause:
		return b.forClause(s, c)
	case *syntax.WhileClause:
		return b.whileClause(s, c)
	case *syntax.TestClause:
		result := b.test(&s, c.X)
		return s.finish(result)
	case *syntax.FuncDecl:
		s.funcs = with(s.funcs, c.Name.Value, function{c.Body, b.file})
		return s.finish(succeeded)
	}

	return s.finish(unknownStatus)
}

// branch continues each state with then or otherwise, depending on its exit status. If the status is unknown, it
// continues with both.
func (b block) branch(states []state, then, otherwise func(state) []state) []state {
	return b.each(states, func(s state) (after []state) {
		yes, no := s, s
		yes.status, no.status = succeeded, failed
		if s.status != failed {
			after = then(yes)
		}
		if s.status != succeeded {
			after = append(after, otherwise(no)...)
		}
		return after
	})
}

func stay(s state) []state { return []state{s} }

func (b block) binary(s state, c *syntax.BinaryCmd) []state {
	right := func(s state) []state { return b.stmt(s, c.Y) }
	switch c.Op {
	case syntax.AndStmt:
		return b.branch(b.stmt(s, c.X), right, stay)
	case syntax.OrStmt:
		return b.branch(b.stmt(s, c.X), stay, right)
	}
	piped := b.output(s, []*syntax.Stmt{c.X})
	return b.inChild(s, func(s state) []state {
		s.in = piped
		return right(s)
	})
}

func (b block) ifClause(s state, c *syntax.IfClause) []state {
	if c == nil {
		return s.finish(succeeded)
	}
	s.status = succeeded // an else has no condition
	return b.branch(b.list([]state{s}, c.Cond),
		func(s state) []state { return b.list([]state{s}, c.Then) },
		func(s state) []state { return b.ifClause(s, c.Else) })
}

func (b block) caseClause(s state, c *syntax.CaseClause) (after []state) {
	word := b.literal(&s, c.Word)
	for _, item := range c.Items {
		result := failed
		for _, p := range item.Patterns {
			result = or(result, matches(word, b.expanded(&s, p, expand.Pattern)))
		}
		if result != failed {
			after = append(after, b.list([]state{s}, item.Stmts)...)
		}
		if result == succeeded {
			return after
		}
	}

	return append(after, s)
}

func matches(word, glob string) status {
	if glob == "*" {
		return succeeded
	}
	expr, err := pattern.Regexp(glob, pattern.EntireString)
	if err != nil {
		return unknownStatus
	}
	return matchesRegexp(word, expr)
}

func matchesRegexp(word, expr string) status {
	re, err := compile(expr, word)
	if err != nil || !Known(word+expr) {
		return unknownStatus
	}
	return statusOf(re.MatchString(word))
}

func (b block) forClause(s state, c *syntax.ForClause) []state {
	name := "_"
	items := []string{Unknown}
	if loop, ok := c.Loop.(*syntax.WordIter); ok {
		name, items = loop.Name.Value, s.Get("@").List
		if loop.InPos.IsValid() {
			items = b.fields(&s, loop.Items)
		}
	}

	states := []state{s}
	for _, item := range items {
		states = b.each(states, func(s state) []state {
			_ = s.Set(name, text(item))
			return resume(b.list([]state{s}, c.Do), continued)
		})
	}

	return resume(states, broke)
}

// whileClause simulates a loop until no iteration produces a new state. A loop that only waits for something
// reaches that point after one iteration.
func (b block) whileClause(s state, c *syntax.WhileClause) (after []state) {
	round := func(s state) []state { return resume(b.list([]state{s}, c.Do), continued) }
	leave := func(s state) []state {
		s.flow = broke
		return []state{s}
	}

	if c.Until {
		round, leave = leave, round
	}

	seen := []state{s}
	for i := 0; i < len(seen); i++ {
		for _, next := range b.branch(b.list(seen[i:i+1], c.Cond), round, leave) {
			if next.flow != running {
				after = merge(after, next)
			} else if len(seen) < maxStates {
				seen = merge(seen, next)
			} else {
				b.giveUp()
			}
		}
	}

	return resume(after, broke)
}

// resume marks the states that have stopped for this reason as running again.
func resume(states []state, reason flow) []state {
	states = slices.Clone(states)
	for i := range states {
		if states[i].flow == reason {
			states[i].flow = running
		}
	}
	return states
}

// parse parses a script. It caches the result, because many branches may read the same text.
func (sim *simulator) parse(source, name string) (*syntax.File, error) {
	if parsed, found := sim.parsed[source]; found {
		return parsed, nil
	}
	if !sim.spend(len(source) * entryBytes) {
		return nil, errTooComplex
	}
	parsed, err := syntax.NewParser().Parse(depthLimitedReader{strings.NewReader(source)}, name)
	if err == nil {
		sim.parsed[source] = parsed
	}
	return parsed, err
}

// depthLimitedReader fails if it is called from deep within a recursion. The parser has no limit on nesting, and a
// stack overflow would crash the process.
type depthLimitedReader struct{ io.Reader }

func (r depthLimitedReader) Read(p []byte) (int, error) {
	if runtime.Callers(maxFrames, make([]uintptr, 1)) > 0 {
		return 0, errors.New("a script is nested too deeply")
	}
	return r.Reader.Read(p)
}
