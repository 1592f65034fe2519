package hookstate

import "testing"

func TestFormat1Opens(t *testing.T) {
	if got, want := ReadOwner("testdata/format1"), (Owner{Unit: "db.service", Scope: Renewal}); got != want {
		t.Errorf("the record is %+v, want %+v", got, want)
	}
	if got := ReadOwner("testdata/own-timer"); !got.FoundTimerOn {
		t.Errorf("the record is %+v, want FoundTimerOn", got)
	}
}
