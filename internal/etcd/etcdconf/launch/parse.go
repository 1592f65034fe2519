package launch

import (
	"errors"
	"io"
	"runtime"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// parse parses each text once, although many branches may read it.
func (r *reader) parse(source, name string) (*syntax.File, error) {
	if parsed, found := r.parsed[source]; found {
		return parsed, nil
	}
	if !r.spend(len(source) * entryBytes) {
		return nil, errTooMuch
	}
	parsed, err := syntax.NewParser().Parse(shallow{strings.NewReader(source)}, name)
	if err == nil {
		r.parsed[source] = parsed
	}
	return parsed, err
}

// shallow fails if its caller is deep in a recursion. The parser has no limit on nesting, and an
// overflow of the stack ends the process.
type shallow struct{ io.Reader }

func (s shallow) Read(p []byte) (int, error) {
	if runtime.Callers(maxFrames, make([]uintptr, 1)) > 0 {
		return 0, errors.New("a script is nested too deeply")
	}
	return s.Reader.Read(p)
}
