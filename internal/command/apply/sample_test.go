package apply

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// The sample is never rewritten. It has the files of a host whose oneshot has allowed a start without data, from before
// etcd has started. The backstop of a new binary may find them.
const (
	sampleRoot   = "testdata/permit-marker"
	sampleUnit   = "etcd.service"
	sampleWALDir = "/var/lib/etcd/data/member/wal"
)

func TestStoredPermitLastsAsLongAsItsMarker(t *testing.T) {
	got, err := atomicfile.ReadJSON[run](sampleRoot + permitFiles(sampleUnit).record())
	if err != nil {
		t.Fatal(err)
	}

	want := run{
		Outcome: allowsEmpty,
		Runner:  "join.service",
		Command: []string{"/usr/bin/elastic-etcd", "apply", "--retry", "--unit", sampleUnit,
			"--secret-file", "/etc/etcd.secret", "--hosts", "10.77.0.5", "--new"},
		Invocation: "dc8feaae7e0f48c3aaebc6b79d218f8a",
		WALDir:     sampleWALDir,
		HasMarker:  true,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the record (-want +got):\n%s", diff)
	}

	got.WALDir = sampleRoot + sampleWALDir
	if !got.isPermitValid() {
		t.Error("the permit is not valid beside the stored marker")
	}

	got.WALDir = t.TempDir()
	if got.isPermitValid() {
		t.Error("the permit is valid although its marker is gone")
	}
}

// A drop-in of the former binary may have the paths of these links, so they must not move.
func TestStoredLinksLeadToTheWAL(t *testing.T) {
	for _, link := range []string{hookstate.WALLink(sampleUnit), permitFiles(sampleUnit).permit()} {
		if got, err := os.Readlink(sampleRoot + link); got != sampleWALDir {
			t.Errorf("%s leads to %q, want %q: %v", link, got, sampleWALDir, err)
		}
	}
}
