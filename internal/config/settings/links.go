package settings

import (
	"errors"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// guardFiles prevents a user who can replace one of the files with a link from making root read a file that the user
// cannot read. Root might otherwise send a line of that file to the members as a password.
func (o Options) guardFiles() {
	for _, file := range o.Files() {
		path, err := filepath.Abs(file)
		if file == "" || err != nil || strings.HasPrefix(path, "/dev/fd/") { // /dev/fd has files that the caller opened
			continue
		}
		if _, changeable := errors.AsType[*boundedfile.Changeable](boundedfile.OnlyRoot("/", path)); changeable {
			boundedfile.ReadWith(file, account.Open)
		}
	}
}
