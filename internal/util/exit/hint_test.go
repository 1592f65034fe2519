package exit

import (
	"errors"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestHintSurvivesWrapping(t *testing.T) {
	cause := errors.New("no quorum")
	inner := NotNow(cause).WithHintf("pass %s", advice.Flag("endpoints"))
	for name, c := range map[string]struct {
		err           *Error
		code          int
		message, hint string
	}{
		"another code": {Refused(inner), joiner.ExitNeedsHuman, "no quorum", "pass --endpoints"},
		"more text":    {Errorf("stop: %w; etcd runs", inner), joiner.ExitNotNow, "stop: no quorum; etcd runs", "pass --endpoints"},
		"twice":        {Errorf("%w; %w", inner, inner), joiner.ExitNotNow, "no quorum; no quorum", "pass --endpoints"},
		"two hints": {Errorf("%w; %w", inner, Refused(errors.New("full")).WithHintf("free space")),
			joiner.ExitNotNow, "no quorum; full", "pass --endpoints; also: free space"},
	} {
		if c.err.Code != c.code || c.err.Message() != c.message || c.err.Hint.String() != c.hint || !slices.Contains(c.err.Hint.Flags(), "endpoints") {
			t.Errorf("%s: %#v", name, *c.err)
		}
		if want := c.message + "; what to do: " + c.hint; c.err.Error() != want || !errors.Is(c.err, cause) {
			t.Errorf("%s: got %q, want %q", name, c.err, want)
		}
	}

	if inner.Hint == nil {
		t.Error("the wrapped error has lost its hint")
	}
}
