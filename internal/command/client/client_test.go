package client

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
)

func TestPatroniPrefixes(t *testing.T) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	for given, want := range map[string]string{
		"site_lab":        "/site_lab/",
		"a/ //b//c":       "/a/ /b/c/",
		"/service/pg":     "/service/pg",
		"/service/ other": "/service/ other",
		"//":              "//", // not widened to all keys
	} {
		if got := PatroniPrefixes(log, strings.Fields(given)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, want %s", given, got, want)
		}
	}
}
