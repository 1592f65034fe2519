package datadir

import "testing"

// The sample is never rewritten, because restored data may wait for its first start across an upgrade.
func TestStoredReceipt(t *testing.T) {
	r := ReadReceipt("testdata/receipt-1")
	if r.Request == "" || r.Revision != 79 || r.Last != 22071762481 || len(r.Members) != 1 || len(r.Unrelated) != 1 {
		t.Errorf("got %+v", r)
	}
}
