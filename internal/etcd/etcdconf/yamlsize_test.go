package etcdconf

import (
	"fmt"
	"strings"
	"testing"
)

func TestYAMLThatExpands(t *testing.T) {
	long, aliases := strings.Repeat("x", 40_000), "\nl: ["+strings.Repeat("*s,", 200)+"]"
	doubling := "a0: &a0 [x]\n"
	for i := range 60 {
		doubling += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for name, text := range map[string]string{
		"a text":      "s: &s " + long + aliases,
		"binary data": "s: &s !!binary " + long + aliases,
		"a key":       "s: &s\n  ? " + long + "\n  : 1" + aliases,
		"merge keys":  "s: &s {k: " + long + "}\nl: [" + strings.Repeat("{<<: *s},", 200) + "]",
		"doubling":    doubling,
		"a cycle":     "s: &s [*s]",
		"nesting":     "s: " + strings.Repeat("[", 9000) + strings.Repeat("]", 9000),
	} {
		if _, err := parseDocument([]byte(text)); err == nil || !strings.Contains(err.Error(), "more than 4 MiB") {
			t.Errorf("%s: %v", name, err)
		}
	}
	doc, err := parseDocument([]byte("cors: '*'\na: &tls {cert-file: c}\nb: {<<: *tls, key-file: k}\n"))
	if got := string(doc["b"]); err != nil || got != `{"cert-file":"c","key-file":"k"}` {
		t.Errorf("a usual alias: %s, %v", got, err)
	}
}
