package datadir

import "github.com/sttts/elastic-etcd/joiner"

// isTestedVersion reports whether this package's rules for damaged data (see doc.go) were tested against real
// servers of a version. Another version might start on data that makes the tested ones crash. An unknown
// version is treated as tested.
func isTestedVersion(v joiner.Version) bool {
	testedV3 := v.Major == 3 && v.Minor >= 4 && v.Minor <= 7
	return !v.Known() || v == joiner.Version{Major: 2, Minor: 3} || testedV3
}
