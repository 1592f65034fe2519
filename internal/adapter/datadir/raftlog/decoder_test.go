package raftlog

import "testing"

func TestFieldsOfDamagedMessage(t *testing.T) {
	for name, c := range map[string]struct {
		message string
		isValid bool
	}{
		"fixed sizes":                 {"\x0d1234\x0912345678", true},
		"bytes with a number of 2^32": {"\x82\x80\x80\x80\x80\x01\x01\xff", true},
		"number 0":                    {"\x00\x00", false},
		"group":                       {"\x0b\x0c", false},
		"truncated tag":               {"\x80", false},
		"truncated varint":            {"\x08\x80", false},
		"truncated bytes":             {"\x0a\x02a", false},
		"truncated fixed size":        {"\x091234", false},
	} {
		if err := fields([]byte(c.message), func(field) {}); (err == nil) != c.isValid {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
}
