package etcdbin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Packages holds what Choose needs to select one of several etcd binaries for a unit.
type Packages struct {
	Host
	DataDir          string
	Own              Program        // the unit's own program
	Binary           string         // --etcd-binary
	RequestedVersion joiner.Version // --etcd-version
}

// Choose selects the etcd that is compatible with these versions, and overwrites all fields of s except Packages with
// the result. If the needed package is not installed, it sets Lacks. The parameter restore is the version of a snapshot
// that this host restores, or zero. If Packages is nil, Choose does nothing.
func (s *Source) Choose(ctx context.Context, v joiner.Versions, restore joiner.Version) {
	p := s.Packages
	if p == nil {
		return
	}

	f := Facts{
		Versions:         v,
		Installed:        p.Installed(),
		Binary:           p.Binary,
		RequestedVersion: p.RequestedVersion,
		Restore:          restore,
		HasOpenedData:    p.MayHaveOpenedData(p.DataDir),
	}
	if f.Record, _ = p.Read(); !f.Record.InUse {
		own, _ := p.Own.Release(ctx) // if its version is unknown, the unit keeps its own program
		f.OwnVersion = own.Version
	}

	if preferred, _ := f.choose(); f.crashesOnLog(preferred) {
		f.OldEntries = !p.releaseOf(ctx, preferred).SkipsOldEntries()
	}

	chosen, err := p.choose(ctx, f)
	s.Given = false
	s.Version = joiner.Release{}
	s.Binary = chosen.Etcd
	s.Unit = ""
	s.Chosen = chosen
	s.Lacks = nil
	if missing, is := errors.AsType[*MissingError](err); is {
		s.Given, s.Lacks = true, &joiner.Lack{Text: missing.Error(), Hint: missing.Hint()}
	} else if chosen.Etcd == "" {
		s.Given = p.Own.Given
		s.Version = p.Own.Version
		s.Binary = p.Own.Binary
		s.Unit = p.Own.Unit
	}
}

// releaseOf asks an etcd that Choose may return for its release. The result is zero if that fails.
func (p *Packages) releaseOf(ctx context.Context, etcd Package) joiner.Release {
	program := &p.Own
	if etcd.Etcd != "" {
		program = &Program{Binary: etcd.Etcd}
	}
	release, _ := program.Release(ctx)
	return release
}

// choose falls back to the distribution's etcd if no package is suitable, for example on a new host for an etcd 3.4
// cluster, or for a snapshot of such a cluster. It runs the distribution's etcd to get its version only in that
// case, because that would otherwise delay every start.
func (p *Packages) choose(ctx context.Context, f Facts) (Package, error) {
	chosen, missing := Choose(f)
	if missing == nil && !f.IsFallback(chosen) {
		return chosen, nil
	}

	for _, path := range p.SystemEtcds {
		if !isEtcd(path) { // a script might ignore --version, and start etcd
			continue
		}
		if release, err := etcdapi.LocalVersion(ctx, path); err == nil {
			f.Installed = append(f.Installed, Package{Minor: release.Version, Etcd: path})
		}
	}

	if other, err := Choose(f); err == nil {
		return other, nil
	}

	return chosen, missing
}

// Offers reports whether a minor version is available to Choose, either as a package or as the unit's own program.
func (s Source) Offers(ctx context.Context, minor joiner.Version) bool {
	p := s.Packages
	if p == nil {
		return false
	}
	if _, found := Find(p.Installed(), minor); found || p.InUse() {
		return found
	}
	own, _ := p.Own.Release(ctx) // zero if it is unknown
	return own.Version == minor
}

// Lack returns why the host has no etcd to start, or nil. The parameter found is the version that Binary reports.
func (s Source) Lack(found joiner.Version) *joiner.Lack {
	if want := s.Chosen.Minor; want.Known() && found.Known() && found != want {
		return &joiner.Lack{
			Text: fmt.Sprintf("%s is etcd %s, not %s", s.Chosen.Etcd, found, want),
			Hint: "remove that file, and install the package " + PackageName(want),
		}
	}
	return s.Lacks
}

// RecordStart records that the unit starts the chosen etcd, which has this version.
func (s Source) RecordStart(version joiner.Version) error {
	if s.Packages == nil {
		return nil
	}
	started := s.Chosen
	started.Minor = cmp.Or(started.Minor, version) // with --etcd-binary, Chosen has no minor version
	return s.Packages.RecordStart(started, s.Packages.DataDir)
}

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

// NextMinor returns the minor version that follows v.
func NextMinor(v joiner.Version) joiner.Version {
	return joiner.Version{Major: v.Major, Minor: v.Minor + 1}
}
