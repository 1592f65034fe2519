package snapfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

func TestPackReportsAFailedSnapshot(t *testing.T) {
	key, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}

	lost := errors.New("the member has stopped")
	for _, to := range [][]age.Recipient{nil, {key.Recipient()}} {
		cutOff := io.MultiReader(bytes.NewReader(make([]byte, 1<<20)), iotest.ErrReader(lost))
		packed := Pack(Compressed(bufio.NewReader(cutOff)), to)
		if _, err := io.ReadAll(packed); !errors.Is(err, lost) {
			t.Errorf("with %d recipients: got %v", len(to), err)
		}
		packed.Close()
	}
}
