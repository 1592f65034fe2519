package firstaid

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestHintSeparatesSteps(t *testing.T) {
	var d Diagnosis
	d.Steps = []advice.Advice{
		advice.Of("check the disk."),
		advice.Of("start etcd: `systemctl start etcd`"),
		advice.Of("check again"),
	}

	const want = "(1) check the disk. (2) start etcd: systemctl start etcd; (3) check again"
	if got := d.Hint().String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
