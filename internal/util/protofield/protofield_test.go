package protofield

import "testing"

func TestCut(t *testing.T) {
	type result struct {
		number           int
		raw, value, rest string
		ok               bool
	}
	for message, want := range map[string]result{
		"\x08\x07\x10\x01": {1, "\x08\x07", "\x07", "\x10\x01", true},
		"\x12\x02ab":       {2, "\x12\x02ab", "\x02ab", "", true},
		"\x88\x00\x07":     {1, "\x88\x00\x07", "\x07", "", true}, // a tag that is longer than it needs to be
		"\x12\x03ab":       {rest: "\x12\x03ab"},
		"\x00\x07":         {rest: "\x00\x07"},
		"":                 {},
	} {
		f, rest, ok := Cut([]byte(message))
		if got := (result{int(f.Number), string(f.Raw), string(f.Value), string(rest), ok}); got != want {
			t.Errorf("Cut(%q) = %#v, want %#v", message, got, want)
		}
	}
}

func TestCutDoesNotAllocate(t *testing.T) {
	message := []byte("\x12\x02ab")
	if got := testing.AllocsPerRun(10, func() { Cut(message) }); got != 0 {
		t.Errorf("Cut allocates %v times, want 0", got)
	}
}
