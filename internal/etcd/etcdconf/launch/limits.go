package launch

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"time"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// These constants limit the work for one service. If a limit is exceeded, the result is unknown.
const (
	maxSteps   = 50_000
	maxStates  = 128
	maxDepth   = 200
	maxValue   = 128 << 10 // the longest variable that the kernel passes on
	maxWords   = 1000
	maxWord    = 1 << 20         // bytes that go into one word
	maxBytes   = 64 << 20        // bytes that are read, expanded or copied in total
	maxTime    = 5 * time.Second // limits work that is slow but uses no memory
	maxFrames  = 5000            // stack frames of the parser
	entryBytes = 32              // the cost in bytes of a variable, a file name or one byte of a script
)

var errTooComplex = errors.New("too complex to analyze")

// spend charges bytes of work to the budget, and reports whether the simulation may continue.
func (sim *simulator) spend(bytes int) bool {
	sim.bytes += bytes
	if sim.bytes > maxBytes || time.Now().After(sim.deadline) {
		sim.giveUp()
	}
	return sim.steps <= maxSteps
}

func (sim *simulator) readDir(path string) ([]fs.DirEntry, error) {
	if !sim.spend(len(path) + os.Getpagesize()) {
		return nil, errTooComplex
	}
	entries, err := os.ReadDir(path)
	sim.spend(len(entries) * (len(path) + 8*entryBytes))
	return entries, err
}

// expansion is the environment in which one word is expanded. It counts the bytes that go into the word.
type expansion struct {
	*state
	reader   *simulator
	searches bool // the word does pattern matching, whose cost is the length of the pattern times that of the text
	bytes    int
	longest  int
}

// Get implements expand.Environ.
func (e *expansion) Get(name string) expand.Variable {
	v := e.state.Get(name)
	size := len(v.Str)
	for _, element := range v.List {
		size += len(element) + 1
	}
	e.charge(size)
	return v
}

// Each implements expand.Environ.
func (e *expansion) Each(yield func(string, expand.Variable) bool) {
	e.state.Each(func(name string, v expand.Variable) bool {
		e.charge(len(name))
		return yield(name, v)
	})
}

// charge adds the size of a value to the budget. It panics if the budget is exhausted, because that is the only way
// to stop the library in the middle of a word. The function guarded recovers from the panic.
func (e *expansion) charge(size int) {
	e.bytes += size
	e.longest = max(e.longest, size)
	searchTooSlow := e.searches && e.longest > maxBytes/max(1, e.bytes)
	if e.bytes > maxWord || searchTooSlow {
		e.reader.giveUp()
	}
	if !e.reader.spend(size) {
		panic(errTooComplex)
	}
}

// newExpansion returns the environment for a word, and counts the word itself.
func (sim *simulator) newExpansion(s *state, word *syntax.Word) *expansion {
	e := &expansion{state: s, reader: sim, bytes: min(length(word), maxWord)}
	syntax.Walk(word, func(node syntax.Node) bool {
		p, isParameter := node.(*syntax.ParamExp)
		if !isParameter {
			_, isCommand := node.(*syntax.Stmt) // its words are counted when the command is simulated
			return !isCommand
		}
		removes := p.Exp != nil && strings.ContainsAny(p.Exp.Op.String(), "#%^,")
		e.searches = e.searches || removes || p.Repl != nil
		if p.Repl != nil && p.Repl.With != nil && hasReplaceAll(p.Repl.With) { // each nested replacement multiplies the size
			panic(errTooComplex)
		}
		return true
	})

	e.charge(0)
	sim.spend(e.bytes)
	return e
}

func length(word *syntax.Word) int {
	return max(0, int(word.End().Offset())-int(word.Pos().Offset()))
}

// hasReplaceAll reports whether a word contains ${name//pattern/text}.
func hasReplaceAll(word *syntax.Word) (found bool) {
	syntax.Walk(word, func(node syntax.Node) bool {
		if p, is := node.(*syntax.ParamExp); is && p.Repl != nil && p.Repl.All {
			found = true
		}
		return !found
	})
	return found
}

// expandsTooMuch reports whether brace expansion such as {a,b}{c,d} may produce too many words or too much text.
func expandsTooMuch(word *syntax.Word) bool {
	var unquoted strings.Builder
	for _, part := range word.Parts {
		if lit, is := part.(*syntax.Lit); is {
			unquoted.WriteString(lit.Value)
		}
	}

	braces := strings.Split(unquoted.String(), "{")[1:]
	words := 1
	for _, list := range braces {
		words *= 1 + strings.Count(list, ",")
		if words > maxWords || words*length(word) > maxWord {
			return true
		}
	}

	return len(braces) > maxDepth
}

// compile compiles a regular expression, unless a search of text with it would take too long.
func compile(expr, text string) (*regexp.Regexp, error) {
	if len(expr) > min(maxValue, maxBytes/(1+len(text))) {
		return nil, errTooComplex
	}
	return regexp.Compile(expr)
}
