package launch

import (
	"errors"
	"io"
	"runtime"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// parse parses a script. It caches the result, because many branches may read the same text.
func (r *simulator) parse(source, name string) (*syntax.File, error) {
	if parsed, found := r.parsed[source]; found {
		return parsed, nil
	}
	if !r.spend(len(source) * entryBytes) {
		return nil, errTooComplex
	}
	parsed, err := syntax.NewParser().Parse(depthLimitedReader{strings.NewReader(source)}, name)
	if err == nil {
		r.parsed[source] = parsed
	}
	return parsed, err
}

// depthLimitedReader fails if it is called from deep within a recursion. The parser has no limit on nesting, and a
// stack overflow would crash the process.
type depthLimitedReader struct{ io.Reader }

func (s depthLimitedReader) Read(p []byte) (int, error) {
	if runtime.Callers(maxFrames, make([]uintptr, 1)) > 0 {
		return 0, errors.New("a script is nested too deeply")
	}
	return s.Reader.Read(p)
}
