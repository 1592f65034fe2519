package check

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// sources is a git repository with the files from which the version of the packages is derived.
type sources struct {
	*testing.T
	dir string
}

func newSources(t *testing.T) sources {
	t.Helper()
	need(t, "git", "git")
	need(t, "dpkg", "dpkg")
	need(t, "rpm", "rpm")
	t.Setenv("GIT_CONFIG_GLOBAL", write(t, t.TempDir()+"/gitconfig", 0o644, "[user]\nname = test\nemail = test@example.org\n"))
	t.Setenv("VERSION", "")
	s := sources{t, t.TempDir()}
	for _, file := range []string{"/packaging/commit.sh", "/packaging/package-version.sh", "/go.mod"} {
		write(t, s.dir+file, 0o755, read(t, ".."+file))
	}

	write(t, s.dir+"/CHANGELOG.md", 0o644, "## Unreleased\n")
	s.do("git init -q && git add .")
	return s
}

func (s sources) do(script string, args ...string) string {
	s.Helper()
	return strings.TrimSpace(shell(s.T, `cd "$0" && `+script, append([]string{s.dir}, args...)...))
}

// commit commits at a second after 2026-01-01 00:00:00 UTC, and returns the version.
func (s sources) commit(second int) string {
	s.Helper()
	s.do(`GIT_COMMITTER_DATE=$1 git commit -qa --allow-empty -m change`, fmt.Sprintf("%d +0900", 1767225600+second))
	return s.version()
}

func (s sources) tag(name string) string {
	s.Helper()
	s.do(`git tag "$1"`, name)
	return s.version()
}

func (s sources) version() string {
	s.Helper()
	return s.do(`. packaging/commit.sh && packaging/package-version.sh "$version"`)
}

// shallowClone returns a clone with only the last commit.
func (s sources) shallowClone() sources {
	s.Helper()
	clone := sources{s.T, s.TempDir()}
	s.do(`git clone -q --depth 1 "file://$0" "$1"`, clone.dir)
	return clone
}

// archive returns an unpacked archive of the last commit. It lies inside the repository, which must have no influence.
func (s sources) archive() sources {
	s.Helper()
	s.do(`rm -rf unpacked && git archive --prefix=unpacked/ HEAD | tar -x`)
	return sources{s.T, s.dir + "/unpacked"}
}

// wantAscending checks that both dpkg and rpm take each version for an upgrade from all versions before it.
func wantAscending(t *testing.T, versions ...string) {
	t.Helper()
	for i, older := range versions {
		for _, newer := range versions[i+1:] {
			if _, stderr, code := run(t, exec.Command("dpkg", "--compare-versions", newer, "gt", older)); code != 0 || stderr != "" {
				t.Errorf("for dpkg, %s is not newer than %s %s", newer, older, stderr)
			}
			if order := shell(t, `rpm --eval "$0"`, fmt.Sprintf("%%{lua:print(rpm.vercmp(%q, %q))}", newer, older)); order != "1\n" {
				t.Errorf("for rpm, %s is not newer than %s: %s", newer, older, order)
			}
		}
	}
}

// TestVersionsBeforeARelease: builds sort after the packages that had only a hash, and before any first release.
func TestVersionsBeforeARelease(t *testing.T) {
	s := newSources(t)
	first := s.commit(0)
	if !regexp.MustCompile(`^0\.0\.0~git20260101000000\.1\.g[0-9a-f]{8}$`).MatchString(first) {
		t.Errorf("the first commit has the version %s", first)
	}

	builds := []string{first}
	for range 10 { // within one second, as after a rebase
		builds = append(builds, s.commit(0))
	}

	builds = append(builds, s.commit(-60)) // with a wrong clock
	builds = append(builds, s.commit(1))
	s.do("echo >>go.mod")
	builds = append(builds, s.version())
	s.commit(2)
	builds = append(builds, s.shallowClone().version())
	s.commit(3)
	builds = append(builds, s.archive().version())
	s.commit(4)
	builds = append(builds, s.tag("not-a-release"))
	wantAscending(t, builds...)

	for _, earlier := range []string{"0~00000000", "0~99999999", "0~db285ba1", "0~ffffffff+dirty", "0~dev"} {
		wantAscending(t, earlier, first)
	}

	for _, tag := range []string{"v0.0.0", "v0.0.1-alpha.1", "v0.0.1", "v0.1.0-rc.1", "v0.1.0"} {
		wantAscending(t, builds[len(builds)-1], s.do(`packaging/package-version.sh "$1"`, tag))
	}
}

// TestVersionsBetweenReleases: a build sorts after the release that it contains, and before the next one.
func TestVersionsBetweenReleases(t *testing.T) {
	s := newSources(t)
	builds := []string{s.commit(0), s.tag("v1.2.0-beta.1"), s.commit(1), s.tag("v1.2.0-rc.1"), s.commit(2)}
	write(t, s.dir+"/CHANGELOG.md", 0o644, "## Unreleased\n\n## v1.2.0 (2026-01-01)\n\n## v1.1.0\n")
	builds = append(builds, s.commit(3), s.tag("v1.2.0"))
	if got := s.shallowClone().version(); got != "1.2.0" || builds[3] != "1.2.0~rc.1" {
		t.Errorf("the releases have the versions %s and %s", builds[3], got)
	}

	s.do("echo >>go.mod")
	builds = append(builds, s.version(), s.commit(3), s.commit(4))
	if got := s.shallowClone().version(); got != s.version() {
		t.Errorf("a shallow clone has the version %s, and the whole one %s", got, s.version())
	}

	s.commit(5)
	builds = append(builds, s.archive().version(), s.commit(6), s.tag("v1.2.1-rc.1"), s.commit(7), s.tag("v1.2.1"))
	wantAscending(t, builds...)
}
