package upgrade

import (
	"context"
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestRefusalKeepsItsForm(t *testing.T) {
	_, err := new(Run).end(exit.Declined())
	if failed, _ := errors.AsType[*exit.Error](err); failed.Form == nil {
		t.Errorf("end() = %v without a form, want that of the refusal", err)
	}
}

func TestOnlyAPersonIsAsked(t *testing.T) {
	answer := func(yes bool) func(context.Context, string) bool {
		return func(context.Context, string) bool { return yes }
	}
	for name, c := range map[string]struct {
		run  Run
		goes bool
	}{
		"a script": {Run{}, true},
		"yes":      {Run{Ask: answer(true)}, true},
		"no":       {Run{Ask: answer(false)}, false},
		"--yes":    {Run{Ask: answer(false), Yes: true}, true},
	} {
		if err := c.run.confirm(t.Context()); (err == nil) != c.goes {
			t.Errorf("%s: confirm() = %v, want the upgrade to go on: %t", name, err, c.goes)
		}
	}
}
