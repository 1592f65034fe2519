package launch

import (
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

func or(a, b status) status {
	switch {
	case a == succeeded || b == succeeded:
		return succeeded
	case a == failed && b == failed:
		return failed
	}
	return unknownStatus
}

// test returns the result of [[ ... ]].
func (b block) test(s *state, expr syntax.TestExpr) status {
	switch e := expr.(type) {
	case *syntax.Word:
		return b.unary(s, "-n", b.literal(s, e))
	case *syntax.ParenTest:
		return b.test(s, e.X)
	case *syntax.UnaryTest:
		if word, ok := e.X.(*syntax.Word); ok && e.Op != syntax.TsNot {
			return b.unary(s, e.Op.String(), b.literal(s, word))
		}
		return b.test(s, e.X).not()
	case *syntax.BinaryTest:
		return b.binaryTest(s, e)
	}

	return unknownStatus
}

func (b block) binaryTest(s *state, e *syntax.BinaryTest) status {
	left, _ := e.X.(*syntax.Word)
	right, _ := e.Y.(*syntax.Word)
	switch e.Op {
	case syntax.OrTest:
		return or(b.test(s, e.X), b.test(s, e.Y))
	case syntax.AndTest:
		return or(b.test(s, e.X).not(), b.test(s, e.Y).not()).not()
	case syntax.TsMatch, syntax.TsMatchShort:
		return matches(b.literal(s, left), b.expanded(s, right, expand.Pattern))
	case syntax.TsNoMatch:
		return matches(b.literal(s, left), b.expanded(s, right, expand.Pattern)).not()
	case syntax.TsReMatch:
		return matchesRegexp(b.literal(s, left), b.literal(s, right))
	}

	return compare(b.literal(s, left), e.Op.String(), b.literal(s, right))
}

// testCommand returns the result of test or [ with these arguments.
func (sim *simulator) testCommand(s *state, args []string) status {
	switch {
	case len(args) == 0:
		return failed
	case len(args) == 1:
		return sim.unary(s, "-n", args[0])
	case args[0] == "!":
		return sim.testCommand(s, args[1:]).not()
	case len(args) == 2:
		return sim.unary(s, args[0], args[1])
	case len(args) == 3:
		return compare(args[0], args[1], args[2])
	}

	return unknownStatus
}

func (sim *simulator) unary(s *state, op, operand string) status {
	switch {
	case !Known(operand):
		return unknownStatus
	case op == "-n":
		return statusOf(operand != "")
	case op == "-z":
		return statusOf(operand == "")
	case op == "-f" || op == "-r" || op == "-e":
		return sim.exists(s, operand)
	}
	return unknownStatus
}

// exists reports whether a regular file exists. For a file in etcd's data directory the result is unknown, because
// it changes from one start to the next.
func (sim *simulator) exists(s *state, path string) status {
	if strings.Contains(s.abs(path)+"/", "/member/") {
		return unknownStatus
	}

	_, err := sim.file(s, path)
	if errors.Is(err, fs.ErrNotExist) {
		return failed
	}

	if err == nil {
		return succeeded
	}

	if info, err := os.Stat(s.abs(path)); err == nil && info.Mode().IsRegular() && s.container == nil {
		return succeeded
	}

	return unknownStatus
}

func compare(a, op, b string) status {
	if !Known(a + b) {
		return unknownStatus
	}

	x, errA := strconv.Atoi(a)
	y, errB := strconv.Atoi(b)
	results := map[string]bool{"=": a == b, "==": a == b, "!=": a != b}
	if errA == nil && errB == nil {
		results["-eq"], results["-ne"], results["-lt"], results["-le"], results["-gt"], results["-ge"] = x == y, x != y, x < y, x <= y, x > y, x >= y
	}

	if result, known := results[op]; known {
		return statusOf(result)
	}

	return unknownStatus
}
