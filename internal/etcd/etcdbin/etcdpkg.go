package etcdbin

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Dir contains a subdirectory for each minor version, such as 3.6. A subdirectory holds either a release that a
// user has unpacked, or the symbolic links of a package. The programs of a package are in /usr/libexec because of
// SELinux.
const Dir = "/usr/lib/elastic-etcd/etcd"

// Oldest is the oldest minor version for which there is a package.
var Oldest = joiner.Version{Major: 3, Minor: 5}

// Package is one minor version of etcd that is installed on this host. The path of a missing tool is "".
type Package struct {
	Minor                  joiner.Version
	Etcd, Etcdctl, Etcdutl string
}

// PackageName returns the name of the deb and rpm packages for a minor version.
func PackageName(minor joiner.Version) string { return "elastic-etcd-etcd-" + minor.String() }

// ParseMinor parses a minor version such as 3.6. It also accepts a release such as 3.6.16, and returns its minor
// version.
func ParseMinor(text string) (joiner.Version, error) {
	for _, release := range []string{text, text + ".0"} {
		if r, err := joiner.ParseRelease(release); err == nil && r.Known() {
			return r.Version, nil
		}
	}
	return joiner.Version{}, fmt.Errorf("version %.80q: expected a minor version such as 3.6", text)
}

// Installed returns the packages below a directory, the oldest first.
func Installed(dir string) (all []Package) {
	entries, _ := os.ReadDir(dir) // most hosts have none
	for _, entry := range entries {
		minor, err := ParseMinor(entry.Name())
		tool := func(name string) string { return executable(filepath.Join(dir, entry.Name(), name)) }
		if err == nil && minor.String() == entry.Name() && tool("etcd") != "" {
			all = append(all, Package{minor, tool("etcd"), tool("etcdctl"), tool("etcdutl")})
		}
	}
	slices.SortFunc(all, func(a, b Package) int { return compare(a.Minor, b.Minor) })
	return all
}

// executable returns the path if it is a program, and otherwise "".
func executable(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Mode()&0o111 == 0 {
		return ""
	}
	return path
}

// Find returns the package for a minor version.
func Find(installed []Package, minor joiner.Version) (Package, bool) {
	i := slices.IndexFunc(installed, func(p Package) bool { return p.Minor == minor })
	if i < 0 {
		return Package{}, false
	}
	return installed[i], true
}

// Etcdutl returns the etcdutl of the oldest package that can read data of the given version, or "" if there is
// none.
func Etcdutl(installed []Package, data joiner.Version) string {
	for _, p := range installed {
		if p.Etcdutl != "" && !isOlder(p.Minor, data) {
			return p.Etcdutl
		}
	}
	return ""
}

// Etcdctl returns the etcdctl of the newest package. It takes precedence over the distribution's etcdctl, which
// may lack commands such as downgrade. The result is "" if no package has an etcdctl, or if it is the one in PATH
// anyway.
func Etcdctl(installed []Package) string {
	inPath, _ := exec.LookPath("etcdctl")
	for _, p := range slices.Backward(installed) {
		switch p.Etcdctl {
		case "":
		case inPath:
			return ""
		default:
			return p.Etcdctl
		}
	}
	return ""
}

// compare orders versions. An unknown one comes first.
func compare(a, b joiner.Version) int {
	return cmp.Or(cmp.Compare(a.Major, b.Major), cmp.Compare(a.Minor, b.Minor))
}

func isOlder(a, b joiner.Version) bool { return compare(a, b) < 0 }

func nextMinor(v joiner.Version) joiner.Version {
	return joiner.Version{Major: v.Major, Minor: v.Minor + 1}
}
