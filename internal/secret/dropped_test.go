package secret

import "testing"

func TestDroppedComparesTheWholeKey(t *testing.T) {
	ca, err := New().CA()
	other, err2 := New().CA()
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}

	sameID := other.Revocation()
	sameID.ID = ca.ID
	if d := (Dropped{sameID}); d.Has(ca) || !d.With(ca.Revocation()).Has(ca) {
		t.Error("an entry of another key with the same ID drops the secret, or hides its own entry")
	}

	byID := Dropped{{ID: ca.ID}}
	if d := byID.With(ca.Revocation(), byID[0]); !byID.Has(ca) || len(d) != 1 || !d[0].HasValidSignature() {
		t.Errorf("a signed entry has not replaced the one with only the ID: %v", d)
	}
}
