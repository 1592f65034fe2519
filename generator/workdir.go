package generator

import (
	"cmp"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/homedir"
)

// workingDirectory resolves WorkingDirectory= as systemd reports it: ~ is the user's home, and a directory that has the
// prefix - in the file has the prefix !. If such a directory is missing, the process runs in /.
func workingDirectory(reported, userName string) string {
	dir, isOptional := strings.CutPrefix(reported, "!")
	if dir == "~" {
		dir = homedir.Of(cmp.Or(userName, "0"))
	}

	if isOptional {
		if _, err := os.Stat(dir); os.IsNotExist(err) {
			return "/"
		}
	}
	return dir
}
