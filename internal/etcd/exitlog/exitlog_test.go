package exitlog

import (
	"strings"
	"testing"
)

func TestReason(t *testing.T) {
	for log, want := range map[string]string{
		`{"level":"fatal","msg":"discovery failed","error":"bind: address already in use"}` + "\n" + `{"level":"info","msg":"closed"}`: "discovery failed: bind: address already in use",
		"2026-01-01 10:00:00.1 I | etcdmain: etcd Version: 3.4.23\n2026-01-01 10:00:00.2 C | etcdmain: no such file\nbye":              "2026-01-01 10:00:00.2 C | etcdmain: no such file",
		"panic: freepages\n\ngoroutine 1":                                      "panic: freepages",
		`{"level":"fatal","msg":"apply","panic":"no v2 request"}`:              "apply: no v2 request",
		"12:00\tfatal\tinvalid auth options\nmain.main\n\truntime/proc.go:290": "12:00\tfatal\tinvalid auth options",
		"starting\nno such image":                                              "no such image",
		strings.Repeat("x", 1000):                                              strings.Repeat("x", maxLineLength),
		"":                                                                     "",
	} {
		if got := Reason(strings.Split(log, "\n")); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
