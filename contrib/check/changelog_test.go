package check

import (
	"os/exec"
	"strings"
	"testing"
)

// TestChangelog checks that a release gets its own section or else "Unreleased", and never that of another release.
func TestChangelog(t *testing.T) {
	file := write(t, t.TempDir()+"/CHANGELOG.md", 0o644, "# Changelog\n\n## Unreleased\n\n- new\n\n## v1.2.3 (2026-12-20)\n\n- older ([a](docs/a.md), [b](https://b))\n\n## v1.2.2\n\n## v1.2.1\n\n- old\n")
	t.Setenv("PROJECT_URL", projectURL)
	for version, want := range map[string]string{
		"v1.2.3":            "- older ([a](" + projectURL + "/blob/v1.2.3/docs/a.md), [b](https://b))\n",
		"v1.2.1":            "- old\n",
		"v1.2.4-rc.1":       "- new\n",
		"v1.2.3-5-gc8adf67": "- new\n",
		"v1.2.2":            "", // the section is empty
		"v1.2.4":            "- new\n",
	} {
		stdout, stderr, code := run(t, exec.Command("../../packaging/changelog.sh", version, file))
		if stdout != want || (code == 0) != (want != "") {
			t.Errorf("%s: %d %q, not %q: %s", version, code, stdout, want, stderr)
		}
	}

	if got := withoutAddress(t, `../../packaging/changelog.sh v1.2.3 "$0"`, file); !strings.Contains(got, "(/usr/share/doc/elastic-etcd/docs/a.md)") {
		t.Errorf("without an address, the link does not lead to the installed manual: %s", got)
	}
}
