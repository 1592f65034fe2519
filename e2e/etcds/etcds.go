// Package etcds manages the real etcd servers for the tests and the demo: their
// versions, where their binaries are, and how they are built.
//
// Each version is pinned in a small module below this directory, because two etcd
// servers do not fit into one module.
//
// # Add a minor version of etcd
//
// Until you add it, a newer etcd gets the rules of the newest supported version, but damaged data or a suspicious
// setting only causes a warning.
//
//  1. Add it to supportedVersions in joiner/version_supported.go. Then run
//     "go test ./joiner ./docs ./internal/state/healthlog -run TestEveryVersion", which names most of what steps 2 to 5
//     still lack.
//  2. Give it a directory in e2e/etcds, and list it in Versions in etcds.go. Raise etcd's modules in go.mod and
//     e2e/go.mod, and Linked with them, because the built-in etcdutl refuses a newer snapshot.
//  3. Add samples from a real server to internal/adapter/etcdapi/testdata and internal/adapter/datadir/testdata, a
//     column to internal/testenv/simulator/testdata/verdicts.txt, and a module file like e2e/raftsim/go.37.mod, with
//     its line in e2e/Makefile.
//  4. Extend the tables: each defect without a fix in joiner/version_defects.go, upgradeConditions in
//     joiner/version_upgrade.go, and keepaliveSize in internal/state/healthlog/difference.go.
//  5. Add it to packaging/etcd.sh, and make it the default in packaging/packages.sh. Search for the previous version
//     with "git grep -F", and update the manual, the examples in messages and in contrib, the Makefiles,
//     e2e/suite/mainpaths.txt and e2e/suite/guards.txt.
//  6. Compare its "etcd --help" with that of the previous version. Add new flags to generator/etcdflags.go, and removed
//     ones to RetiredSettings in internal/etcd/startcheck/upgrade.go. knownToLack there must know the flags that a
//     downgrade would lose.
//  7. Read etcd's changelog, and review the rules that no table covers, which are listed below.
//  8. Run "make versions", "make defects" and "make verdicts".
//
// These may have changed in etcd:
//
//   - What an upgrade requires of the data: NeedsReadiness and SkipsOldEntries in joiner,
//     internal/ops/upgrade/raftsnapshot.go, internal/etcd/etcdbin/choose.go.
//   - The files, and the damage on which etcd crashes: internal/adapter/datadir/inspect.go,
//     internal/adapter/datadir/backend.go, internal/adapter/datadir/raftlog.
//   - The database, and how it is defragmented: internal/state/changes, internal/state/keyspace.
//   - Error messages, raft progress and metrics: etcdapi.
//   - The checks of a membership change: internal/testenv/simulator/version.go.
//   - The releases of Patroni that work with it: internal/etcd/patroni/rule.go.
package etcds

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CacheEnv names the directory of the binaries. The default is .cache/etcd in the
// repository.
const CacheEnv = "ELASTIC_ETCD_TEST_CACHE"

// Versions returns all etcd versions in the order in which they are built, the most
// used first.
func Versions() []string {
	return []string{"3.6.18", "3.7.5", "3.5.37", "2.3.8", "3.4.34"}
}

// Linked is the release of which elastic-etcd links many packages. If VersionsEnv has the word linked, it is built with
// the dependencies and the flags of elastic-etcd, which takes seconds instead of minutes, so "make demo" and "make
// test" do that. The clock of such a build cannot be shifted.
const Linked = "3.7.5"

func isLinked(version string) bool {
	return version == Linked && strings.Contains(os.Getenv(VersionsEnv), "linked")
}

// buildName returns the name of the directory in the cache that has the binaries of a full version.
func buildName(version string) string {
	if isLinked(version) {
		return version + "-linked"
	}
	return version
}

// WithDefects returns old patch releases with defects (docs/reference/defects.md). They are built
// by default, but only the tests of these defects use them.
func WithDefects() []string { return []string{"3.5.16"} }

// MoreDefects returns the releases that only "make defects" builds and tests.
func MoreDefects() []string { return []string{"3.6.3"} }

// Minor returns the first two numbers of a version, such as 3.6 for 3.6.18.
func Minor(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

// Full returns the full version for a version such as 3.6 or 3.6.18. For a minor version, it returns the release that
// VersionsEnv names, or else the one that Versions lists.
func Full(version string) (string, error) {
	if version == "linked" {
		return Linked, nil
	}

	known := slices.Concat(Versions(), WithDefects(), MoreDefects())
	for _, v := range slices.Concat(named(), known) {
		matches := v == version || Minor(v) == version
		if matches && slices.Contains(known, v) {
			return v, nil
		}
	}
	return "", fmt.Errorf("find etcd version %q: known versions are %s", version, strings.Join(Versions(), ", "))
}

const serverFile = "etcd"

// Binary returns the path of the etcd server of a version. If it has not been built,
// the error names the command that builds it.
func Binary(version string) (string, error) {
	full, err := Full(version)
	if err != nil {
		return "", err
	}

	cache, err := CacheDir()
	if err != nil {
		return "", err
	}

	path := filepath.Join(cache, buildName(full), serverFile)
	if _, err := os.Stat(path); err != nil {
		return "", fmt.Errorf("find etcd %s, run %s: %w", full, target(full), err)
	}

	return usable(path)
}

// target returns the command that builds a version.
func target(full string) string {
	if slices.Contains(MoreDefects(), full) {
		return "make defects"
	}
	return "make etcd"
}

// CacheDir returns the directory of the binaries. Their paths below it are
// <version>/etcd.
func CacheDir() (string, error) {
	if dir := os.Getenv(CacheEnv); dir != "" {
		return filepath.Abs(dir)
	}
	root, err := RepositoryRoot()
	if err != nil {
		return "", err
	}
	return filepath.Join(root, ".cache", "etcd"), nil
}

// RepositoryRoot returns the directory of the elastic-etcd sources. It searches upwards
// from the working directory.
func RepositoryRoot() (string, error) {
	wd, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find the repository: %w", err)
	}

	for dir := wd; ; dir = filepath.Dir(dir) {
		_, err := os.Stat(filepath.Join(dir, "e2e", "etcds", "etcds.go"))
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("find the repository: %w", err)
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("find the repository: %s is not in an elastic-etcd repository", wd)
		}
	}
}
