package settings

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// guardFiles keeps a user who can replace one of the files from leading root to a file that this
// user cannot read. Root would send a line of it to the members as the password, for example.
func (o Options) guardFiles() {
	for _, file := range o.Files() {
		path, err := filepath.Abs(file)
		if file == "" || err != nil || strings.HasPrefix(path, "/dev/fd/") { // what the caller has opened
			continue
		}
		if _, changeable := errors.AsType[*boundedfile.Changeable](boundedfile.OnlyRoot("/", path)); changeable {
			boundedfile.ReadWith(file, account.Open)
		}
	}
}
