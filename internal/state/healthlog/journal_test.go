package healthlog

import "testing"

func TestFirstFatal(t *testing.T) {
	const info = `{"level":"info","ts":"2027-01-04T21:43:03Z","msg":"request","key":"panic: forged"}` + "\n"
	for log, want := range map[string]string{
		info: "",
		info + `{"level":"fatal","msg":"discovery failed","error":"member 1 has already been bootstrapped"}`: "member 1 has already been bootstrapped",
		info + `{"level":"panic","msg":"failed to open database","error":"invalid database"}` + "\npanic: x": "failed to open database: invalid database",
		`{"level":"warn","msg":"failed to verify flags","error":"conflict"}`:                                 "failed to verify flags: conflict",
		"panic: assertion failed\n\ngoroutine 1 [running]:":                                                  "panic: assertion failed",
		"flag provided but not defined: -typo\nUsage:":                                                       "flag provided but not defined: -typo",
		"2027-01-04 21:43:03.423 I | etcdmain: fine\n2027-01-04 21:43:03.425 C | etcdmain: listen: in use":   "listen: in use",
	} {
		if got := firstFatal(log); got != want {
			t.Errorf("firstFatal(%q) = %q, want %q", log, got, want)
		}
	}
}
