package main

import (
	"strings"
	"testing"
)

func TestNarrow(t *testing.T) {
	sentence := strings.Repeat("word ", 20) + "\n"
	for text, want := range map[string]string{sentence: sentence, "a  b  " + sentence: "a  b  ...\n"} {
		if got := narrow(text); got != want {
			t.Errorf("narrow(%q) = %q, want %q", text, got, want)
		}
	}
}
