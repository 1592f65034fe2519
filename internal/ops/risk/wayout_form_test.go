package risk

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFormOfLostDataEndsWithTheFreshStart(t *testing.T) {
	for _, whenEmpty := range []bool{false, true} {
		own := OwnHost{afresh: advice.Of("run: `afresh`")}
		own.settings.Policy = joiner.Policy{Unit: "etcd.service", WhenEmpty: whenEmpty}
		own.IfWiped = own.waysOut(own.placeOfSnapshots())
		seen := joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh, Archives: []string{"/data/member.old"}}}

		failed, _ := errors.AsType[*exit.Error](own.Explain(exit.NotNow(errors.New("no answer")), "", seen))
		form := failed.Shown()
		want := []string{"the other hosts still have their data", "elastic-etcd restore", "an empty cluster"}
		if len(form.Steps) != len(want) || !strings.Contains(form.Cause, "/data/member.old") {
			t.Fatalf("the form is %+v, want the archive as its cause, and the steps %q", form, want)
		}
		for i, step := range form.Steps {
			if !strings.Contains(step.String(), want[i]) {
				t.Errorf("step %d is %q, want %q in it", i+1, step, want[i])
			}
		}
	}
}
