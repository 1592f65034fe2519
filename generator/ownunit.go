package generator

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// OwnUnit returns the service that this process belongs to, "" if there is none, as in
// a login session.
func OwnUnit() string {
	text, err := boundedfile.Read(sysroot.Path("/proc/self/cgroup"))
	if err != nil {
		return ""
	}
	return serviceIn(string(text))
}

// serviceIn finds a service in the text of /proc/PID/cgroup.
func serviceIn(cgroups string) string {
	for part := range strings.FieldsFuncSeq(cgroups, func(r rune) bool { return r == '/' || r == '\n' }) {
		if strings.HasSuffix(part, ".service") && !strings.HasPrefix(part, "user@") {
			return part
		}
	}
	return ""
}

// Booted reports whether systemd runs this host (sd_booted(3)).
func Booted() bool {
	_, err := os.Stat(sysroot.Path(filepath.Dir(RuntimeDir)))
	return !errors.Is(err, fs.ErrNotExist)
}
