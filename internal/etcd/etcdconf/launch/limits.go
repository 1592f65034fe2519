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

// Limits on the work for one service. Beyond them, what it starts is unknown.
const (
	maxSteps   = 50_000
	maxStates  = 128
	maxDepth   = 200
	maxValue   = 128 << 10 // the longest variable that the kernel passes on
	maxWords   = 1000
	maxWord    = 1 << 20         // bytes that go into one word
	maxBytes   = 64 << 20        // that are read, expanded or copied in all
	maxTime    = 5 * time.Second // for work that is slow and takes no memory
	maxFrames  = 5000            // of the parser's stack
	entryBytes = 32              // what a variable, a file name or a byte of a script counts for
)

var errTooMuch = errors.New("too much to follow")

// spend counts bytes of work, and reports whether the reader goes on.
func (r *reader) spend(bytes int) bool {
	if r.bytes += bytes; r.bytes > maxBytes || time.Now().After(r.deadline) {
		r.giveUp()
	}
	return r.steps <= maxSteps
}

func (r *reader) readDir(path string) ([]fs.DirEntry, error) {
	if !r.spend(len(path) + os.Getpagesize()) {
		return nil, errTooMuch
	}
	entries, err := os.ReadDir(path)
	r.spend(len(entries) * (len(path) + 8*entryBytes))
	return entries, err
}

// expansion is the environment in which one word is expanded. It counts what goes into the word.
type expansion struct {
	*state
	reader   *reader
	searches bool // the word has a pattern, whose work is the product of two lengths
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
	e.take(size)
	return v
}

// Each implements expand.Environ.
func (e *expansion) Each(yield func(string, expand.Variable) bool) {
	e.state.Each(func(name string, v expand.Variable) bool {
		e.take(len(name))
		return yield(name, v)
	})
}

// take counts a value. Only a panic stops the library within a word, and guarded recovers from it.
func (e *expansion) take(size int) {
	e.bytes, e.longest = e.bytes+size, max(e.longest, size)
	if e.bytes > maxWord || (e.searches && e.longest > maxBytes/max(1, e.bytes)) {
		e.reader.giveUp()
	}
	if !e.reader.spend(size) {
		panic(errTooMuch)
	}
}

// newExpansion returns the environment for a word, and counts the word itself.
func (r *reader) newExpansion(s *state, word *syntax.Word) *expansion {
	e := &expansion{state: s, reader: r, bytes: min(length(word), maxWord)}
	syntax.Walk(word, func(node syntax.Node) bool {
		p, isParameter := node.(*syntax.ParamExp)
		if !isParameter {
			_, isCommand := node.(*syntax.Stmt) // its words are counted when it is followed
			return !isCommand
		}
		removes := p.Exp != nil && strings.ContainsAny(p.Exp.Op.String(), "#%^,")
		e.searches = e.searches || removes || p.Repl != nil
		if p.Repl != nil && p.Repl.With != nil && replaces(p.Repl.With) { // each level multiplies
			panic(errTooMuch)
		}
		return true
	})
	e.take(0)
	r.spend(e.bytes)
	return e
}

func length(word *syntax.Word) int {
	return max(0, int(word.End().Offset())-int(word.Pos().Offset()))
}

// replaces reports whether a word has a ${name//pattern/text}.
func replaces(word *syntax.Word) (found bool) {
	syntax.Walk(word, func(node syntax.Node) bool {
		if p, is := node.(*syntax.ParamExp); is && p.Repl != nil && p.Repl.All {
			found = true
		}
		return !found
	})
	return found
}

// multiplies reports whether braces such as {a,b}{c,d} may make too much of a word.
func multiplies(word *syntax.Word) bool {
	var unquoted strings.Builder
	for _, part := range word.Parts {
		if lit, is := part.(*syntax.Lit); is {
			unquoted.WriteString(lit.Value)
		}
	}
	braces, words := strings.Split(unquoted.String(), "{")[1:], 1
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
		return nil, errTooMuch
	}
	return regexp.Compile(expr)
}
