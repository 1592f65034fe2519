package frequent

import (
	"bytes"
	"crypto/sha256"
	"io"
	"testing"
	"testing/synctest"
)

func TestVerifiedStream(t *testing.T) {
	pages := bytes.Repeat([]byte("page"), 1024)
	sum := sha256.Sum256(pages)
	whole := append(pages, sum[:]...)
	send := func(to io.Writer, giveUp func()) error {
		_, err := verifiedStream{bytes.NewReader(whole), int64(len(whole)), giveUp}.WriteTo(to)
		return err
	}

	if err := send(io.Discard, func() {}); err != nil {
		t.Error(err)
	}

	synctest.Test(t, func(t *testing.T) {
		unread, hung := io.Pipe()
		if send(hung, func() { unread.Close() }) == nil {
			t.Error("a destination that hangs is no error")
		}
	})

	whole[100]++
	if send(io.Discard, func() {}) == nil {
		t.Error("a flipped bit is no error")
	}
}
