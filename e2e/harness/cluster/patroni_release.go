package cluster

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// A release of Patroni is given as the directory with its Python modules.
const (
	// CurrentPatroni stands for the Patroni of Debian unstable. A test takes another only if its subject is an old Patroni.
	CurrentPatroni = ""
	// OldPatroni3 is the installed one, which is 3.0.2 on Debian 12.
	OldPatroni3 = "/usr/lib/python3/dist-packages"
)

// PatroniModules returns the directory into which "make patronis" has unpacked the Patroni of a Debian suite.
func PatroniModules(suite string) (string, error) {
	cache, err := etcds.CacheDir()
	if err != nil {
		return "", err
	}
	modules := filepath.Join(filepath.Dir(cache), "patroni", suite)
	if _, err := os.Stat(modules); err != nil {
		return "", fmt.Errorf("it needs the Patroni of Debian %s: run make patronis (.ci/run does)", suite)
	}
	return modules, nil
}

// patroniPackage returns the directory of a release's Python package.
func patroniPackage(modules string) (string, error) {
	var err error
	if modules == CurrentPatroni {
		modules, err = PatroniModules("sid")
	}
	return filepath.Join(modules, "patroni"), err
}

// PatroniVersionFlag returns the flag that names a release to client add. Its value is empty if that release is missing.
func PatroniVersionFlag(modules string) string {
	const flag = "--patroni-version="
	dir, missing := patroniPackage(modules)
	source, err := os.ReadFile(filepath.Join(dir, "version.py"))
	if cmp.Or(missing, err) != nil {
		return flag
	}
	return flag + string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(source))
}
