package generator

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// The drop-ins that apply writes to /run outlive the configuration. They would start etcd with a decision that is no
// longer true, or with files that are gone. But a unit can also call apply without any configuration, so apply marks
// the drop-ins of a unit that the generator has wired.

const (
	wiredMarkDir    = "/run/elastic-etcd"
	wiredMarkSuffix = ".generated"
)

// MarkWiring records, below a root directory, whether the unit calls apply because of the generator.
func (u Unit) MarkWiring(root string) error {
	path := filepath.Join(root, wiredMarkDir, u.Name+wiredMarkSuffix)
	if !u.Generated() {
		return atomicfile.Remove(path)
	}

	_, err := Write(path, []byte("# The drop-ins of this unit in /run end with the configuration.\n"), 0o644)
	return err
}

// maskLeftovers overrides the marked drop-ins with empty ones in the generator's early directory. The configuration must
// be known to be absent.
func (h Host) maskLeftovers(early string) error {
	var errs []error
	marks, _ := filepath.Glob(filepath.Join(h.Root, wiredMarkDir, "*"+wiredMarkSuffix))
	for _, mark := range marks {
		unit := strings.TrimSuffix(filepath.Base(mark), wiredMarkSuffix)
		for _, name := range h.leftoversOf(unit) {
			const text = "# This host has no configuration, so the last decision of elastic-etcd no longer applies.\n"
			_, err := Write(DropInPath(early, unit, name), []byte(text), 0o644)
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (h Host) leftoversOf(unit string) (names []string) {
	entries, _ := os.ReadDir(filepath.Join(h.Root, RuntimeDir, unit+".d"))
	for _, entry := range entries {
		name := entry.Name()
		isOurs := name == DropInName || strings.HasPrefix(name, "zz-elastic-etcd-")
		// A copy would be masked too.
		hasCopy, _ := checkExists(filepath.Join(h.Root, DropInPath("/etc/systemd/system", unit, name)))
		if isOurs && !hasCopy {
			names = append(names, name)
		}
	}
	return names
}
