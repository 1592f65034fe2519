package server

import (
	"strings"
	"testing"
)

func TestQuotaAdmits(t *testing.T) {
	both := Quota{Tokens: 2, Bytes: 100}
	for name, c := range map[string]struct {
		quota       Quota
		now, change Usage
		want        bool
	}{
		"none":                      {Quota{}, Usage{1 << 20, 1 << 40}, Usage{1, 1 << 40}, true},
		"the first":                 {both, Usage{}, Usage{1, 50}, true},
		"the last":                  {both, Usage{1, 50}, Usage{1, 50}, true},
		"one token too many":        {both, Usage{2, 50}, Usage{1, 1}, false},
		"one byte too many":         {both, Usage{1, 50}, Usage{1, 51}, false},
		"only bytes, in a token":    {both, Usage{2, 90}, Usage{0, 10}, true},
		"too many bytes in a token": {both, Usage{1, 90}, Usage{0, 11}, false},
		"giving back while beyond":  {both, Usage{9, 900}, Usage{-1, -50}, true},
		"no more while beyond":      {both, Usage{9, 900}, Usage{0, 0}, true},
	} {
		if got := c.quota.Admits(c.now, c.change); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestUsageIsNeverNegative(t *testing.T) {
	if got := (Usage{1, 10}).Plus(Usage{-2, -20}); got != (Usage{}) {
		t.Errorf("%+v", got)
	}
}

func TestEighth(t *testing.T) {
	for limit, want := range map[int64]int64{0: 0, 800: 100} {
		if got := (Quota{Tokens: 3, Bytes: Eighth}).Of(limit); got != (Quota{3, want}) {
			t.Errorf("of %d: %+v", limit, got)
		}
	}
	if got := (Quota{Bytes: 5}).Of(800); got.Bytes != 5 {
		t.Errorf("an own number: %+v", got)
	}
}

// TestCharge: initial members are charged before they register, and a token is never charged less
// than it uses.
func TestCharge(t *testing.T) {
	d := Directory{Size: 3}
	empty := d.Charge()
	for range 3 {
		d.Entries = append(d.Entries, Entry{Value: strings.Repeat("x", maxValue)})
	}

	if got := d.Charge(); got != empty || got < 2*3*maxValue {
		t.Errorf("with its initial members %d, without %d", got, empty)
	}

	late := 0
	for range 40 {
		d.Entries = append(d.Entries, Entry{Value: strings.Repeat("x", 1000)})
		late += 2 * 1000
		if got := d.Charge(); got < empty+int64(late)-2*laterEntryStep || got > empty+int64(late)*2 {
			t.Errorf("%d late bytes are counted as %d", late, got-empty)
		}
	}
}

func TestQuotaAddress(t *testing.T) {
	for remote, want := range map[string]string{
		"10.0.0.1:80": "10.0.0.1/32", "[::ffff:10.0.0.1]:80": "10.0.0.1/32",
		"[2001:db8:1:2:3::4]:80": "2001:db8:1:2::/64", "[fe80::1%eth0]:80": "fe80::/64", "@": "local", "": "local",
	} {
		if got := quotaAddress(remote); got != want {
			t.Errorf("%q: %q", remote, got)
		}
	}
}
