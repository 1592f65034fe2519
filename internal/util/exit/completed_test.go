package exit

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestCompletedReachesEveryCommand(t *testing.T) {
	i := advice.Invocation{Flags: []string{"--unit=u"}, TakesFlags: map[string]bool{"doctor": true}}
	step := advice.Of("run `elastic-etcd doctor`")
	failed := Refused(advice.Errorf("%s", step)).WithHint(step).WithForm(advice.Form{Steps: []advice.Advice{step}})

	got := failed.Completed(i)
	const want = "run elastic-etcd doctor --unit=u"
	for part, text := range map[string]string{
		"message": got.Message(), "hint": got.Hint.String(), "form": got.Form.Steps[0].String(),
	} {
		if text != want {
			t.Errorf("the %s is %q, want %q", part, text, want)
		}
	}
}
