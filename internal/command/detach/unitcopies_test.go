package detach

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
)

func TestOnlyEditedUnitsStay(t *testing.T) {
	const edited = unitcopy.Dir + "/elastic-etcd-snapshot.timer"
	h := newHost(t)
	h.must(unitcopy.Prepare(h.root, "/opt/bin/elastic-etcd").Apply())
	written, err := readFile(h.root + edited)
	h.must(err)
	h.write(edited, written.text+"# mine\n")
	var out strings.Builder
	h.Printer.Out = &out

	h.must(h.run(t.Context()))

	if left, _ := unitcopy.Installed(h.root); len(left) > 0 {
		t.Errorf("%q remain", left)
	}
	if !h.has(edited) {
		t.Error("the edited unit is gone")
	}
	if !strings.Contains(out.String(), edited+" is kept") {
		t.Errorf("got a report without the edited unit %s:\n%s", edited, &out)
	}
}
