// Package timelimit tells a test that ran out of time from one that failed. On a busy machine a
// real cluster can be too slow, so "make test" tries the first kind once more.
//
// Only the waits of the harness count. What elastic-etcd answers is a result, also the exit code
// 75 at the end of its -timeout: it may have waited for the wrong thing.
package timelimit

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// ListEnv names a file that gets the names of the tests to try again, one in each line. Without
// it, a test that runs out of time fails.
const ListEnv = "ELASTIC_ETCD_TRY_AGAIN"

// Error is the error of a wait that ran out of time.
type Error struct{ error }

// Errorf formats an Error.
func Errorf(format string, args ...any) error { return Error{fmt.Errorf(format, args...)} }

func (e Error) Unwrap() error { return e.error }

// Test returns a test whose Fatalf lists and skips it if an argument is an Error. go test reports
// a skipped test as failed if anything else fails in it, earlier or in a cleanup. So a time limit
// hides no other failure.
func Test(t testing.TB) testing.TB { return &test{TB: t} }

type test struct{ testing.TB }

func (t *test) Fatalf(format string, args ...any) {
	t.Helper()
	if list := os.Getenv(ListEnv); list != "" && slices.ContainsFunc(args, ranOut) {
		name, _, _ := strings.Cut(t.Name(), "/") // a subtest may need those before it
		if err := appendLine(list, name); err != nil {
			t.Error(err)
		}
		t.Skipf("OUT OF TIME: "+format, args...)
	}
	t.TB.Fatalf(format, args...)
}

// Failed also counts a test that was cut short, so that the harness keeps the logs of its servers.
func (t *test) Failed() bool { return t.TB.Failed() || t.Skipped() }

func ranOut(arg any) bool {
	err, isError := arg.(error)
	return isError && errors.As(err, &Error{})
}

func appendLine(file, line string) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}
