// Package lazyregexp compiles a regular expression when it is first used. A package variable is otherwise compiled at
// every start of the program, and systemd waits for the generator at each boot and reload.
package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that returns the compiled expression, and panics if the expression is invalid.
func New(expr string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) })
}
