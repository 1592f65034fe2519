package format

import "testing"

func TestOneLineList(t *testing.T) {
	for list, want := range map[string]string{
		"a, b":                             "a, b",
		"a\nb\nc":                          "a,b,c",
		"a,b,c\r":                          "a,b,c",
		"\ufeffa\r\n\r\n b ,\r\nc\r":       "a,b,c",
		"# the hosts\na # first\n#b\nc#d":  "a,c#d",
		"10.0.0.1\tdb1\n10.0.0.2\t\tdb2\n": "10.0.0.1 db1,10.0.0.2 db2",
		"# none\n":                         "# none\n",
	} {
		if got := OneLineList(list); got != want {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
}
