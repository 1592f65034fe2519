package datadir

import "github.com/sttts/elastic-etcd/joiner"

// tested reports whether the verdicts were held against real servers of a version. Another one
// may start on what they end on. An unknown version counts as one of them.
func tested(v joiner.Version) bool {
	return !v.Known() || v == joiner.Version{Major: 2, Minor: 3} || v.Major == 3 && v.Minor >= 4 && v.Minor <= 7
}
