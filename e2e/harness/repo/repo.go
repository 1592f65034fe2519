// Package repo finds files of this repository, so that a test does not depend on the depth of its directory.
package repo

import (
	"sync"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

var root = sync.OnceValues(etcds.RepositoryRoot)

// Path returns the absolute form of a path that is relative to the root of the repository. It does not
// clean the path, so the result can be used as a prefix. It panics if the test runs outside the repository.
func Path(relative string) string {
	dir, err := root()
	if err != nil {
		panic(err)
	}
	return dir + "/" + relative
}
