// Package abspath makes the paths in a printed command independent of the working directory.
package abspath

import (
	"os"
	"path/filepath"
)

// IfExists returns the absolute path of an argument that names a file or a directory. It returns any other argument
// unchanged, such as a URL, or "-" for standard input.
func IfExists(arg string) string {
	if _, err := os.Stat(arg); err != nil || arg == "-" || filepath.IsAbs(arg) {
		return arg
	}

	dir, err := os.Getwd()
	if err != nil {
		return arg
	}
	if filepath.IsLocal(arg) {
		return filepath.Join(dir, arg)
	}
	return dir + "/" + arg // cleaning would resolve ".." wrongly if the working directory is a link
}
