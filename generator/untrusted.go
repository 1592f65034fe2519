package generator

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// Strangers returns an error for each untrusted EnvironmentFile=, which is one that a user other than root
// can modify. systemd passes its variables to every command of the unit, even to those that run as root.
func (u Unit) Strangers() []error {
	var errs []error
	for _, pattern := range u.EnvironmentFiles {
		if err := checkTrusted(pattern); err != nil {
			errs = append(errs, fmt.Errorf("%s reads variables from EnvironmentFile=%s: %w", u.Name, pattern, err))
		}
	}
	return errs
}

// checkTrusted returns an error if a user other than root can modify a file that matches the pattern, or
// any directory on its path, in which that user could replace the file.
func checkTrusted(pattern string) error {
	for i := range len(pattern) + 1 {
		insideName := i < len(pattern) && pattern[i] != '/'
		if insideName || i == 0 {
			continue
		}
		matches, err := filepath.Glob(pattern[:i])
		if err != nil {
			return err
		}
		for _, path := range append(matches, pathIfNoWildcards(pattern[:i])...) {
			if err := boundedfile.OnlyRoot("/", path); err != nil {
				return err
			}
		}
	}

	return nil
}

// pathIfNoWildcards returns the pattern itself if it has no wildcards. Glob would omit such a file if it does not
// exist.
func pathIfNoWildcards(pattern string) []string {
	if strings.ContainsAny(pattern, `*?[\`) {
		return nil
	}
	return []string{pattern}
}

// OnlyRoots returns a copy of the unit with only the trusted environment files: those that no user other than root can
// modify.
func (u Unit) OnlyRoots() Unit {
	var files []string
	for _, pattern := range u.EnvironmentFiles {
		if checkTrusted(pattern) == nil {
			files = append(files, pattern)
		}
	}
	u.EnvironmentFiles = files
	return u
}

// Trusted returns the variables of the unit's process that only root can set.
func (u Unit) Trusted() map[string]string { return u.OnlyRoots().environment("") }
