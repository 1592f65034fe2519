package confwrite

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// A file in /tmp or /var/tmp is gone after a boot, and our units cannot see it even before. So the configuration names a
// copy. Other paths stay, because programs renew those files, and credentials in /run are kept off the disk on purpose.

// CopiesDir has the copies, each under the name of its flag.
const CopiesDir = "/etc/elastic-etcd/files"

// copyModes has the flags whose files only elastic-etcd reads.
var copyModes = map[string]fs.FileMode{
	"secret-file": 0o600, "signing-secret-file": 0o600, "snapshot-recipient": 0o644,
	"password-file": 0o600, "cacert": 0o644, "cert": 0o644, "key": 0o600,
	"discovery-password-file": 0o600, "discovery-cacert": 0o644, "discovery-cert": 0o644, "discovery-key": 0o600,
}

// fileCopy is a temporary file that a flag names.
type fileCopy struct {
	from, to string
	mode     fs.FileMode
	content  []byte // nil if it cannot be read
}

// temporaryFiles returns those in the value of a flag, below a root directory.
func temporaryFiles(root, flag, value string) (all []fileCopy) {
	paths := []string{value}
	if flag == "snapshot-recipient" {
		paths = strings.Split(value, ",")
	}

	for i, path := range paths {
		isTemporary := strings.HasPrefix(path, "/tmp/") || strings.HasPrefix(path, "/var/tmp/")
		if !isTemporary || copyModes[flag] == 0 {
			continue
		}

		c := fileCopy{from: path, to: filepath.Join(CopiesDir, flag), mode: copyModes[flag]}
		if i > 0 {
			c.to += fmt.Sprint("-", i+1)
		}
		c.content, _ = boundedfile.Read(root + path) // the check of the configuration reports the error
		all = append(all, c)
	}

	return all
}

// WithCopies replaces each temporary file by the copy that an earlier run has made, unless it has another content now.
// So the same command line still works after a boot. It also returns the flags that need a new copy.
func (f Flags) WithCopies(root string) (all, toCopy Flags) {
	all = maps.Clone(f)
	toCopy = Flags{}
	for flag, value := range f {
		for _, c := range temporaryFiles(root, flag, value) {
			copied, err := boundedfile.Read(root + c.to)
			isCurrent := c.content == nil || bytes.Equal(copied, c.content)
			if err == nil && isCurrent {
				all[flag] = strings.Replace(all[flag], c.from, c.to, 1)
			} else if c.content != nil {
				toCopy[flag] = value
			}
		}
	}

	return all, toCopy
}

// withCopies returns the file with the paths of the copies that it needs.
func (f File) withCopies(root string) (_ File, copies []fileCopy) {
	f.Variables = slices.Clone(f.Variables)
	for _, flag := range slices.Sorted(maps.Keys(copyModes)) {
		i := slices.IndexFunc(f.Variables, func(v Variable) bool { return v.Name == environ.OfFlag(flag) })
		if i < 0 {
			continue
		}

		v := &f.Variables[i]
		for _, c := range temporaryFiles(root, flag, v.Value) {
			if c.content != nil {
				v.Value = strings.Replace(v.Value, c.from, c.to, 1)
				copies = append(copies, c)
			}
		}
	}

	return f, copies
}
