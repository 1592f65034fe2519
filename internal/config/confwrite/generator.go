package confwrite

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// RuntimeGenerator is where a hook installs the generator until the next boot.
const RuntimeGenerator = "/run/systemd/system-generators/" + generator.Name

// hasGenerator reports whether the generator runs at each boot. One in /run counts unless a hook has put it there.
func hasGenerator(root string) bool {
	dirs := []string{"/etc", "/usr/local/lib", "/usr/lib", "/lib"}
	if hookstate.ReadGeneratorInput(root).Unit == "" {
		dirs = append(dirs, "/run")
	}

	return slices.ContainsFunc(dirs, func(dir string) bool {
		_, err := os.Lstat(filepath.Join(root, dir, "systemd/system-generators", generator.Name))
		return err == nil
	})
}

// LosesGenerator reports whether the host has only the generator that a hook has installed in /run, which is gone after
// the next boot.
func LosesGenerator(root string) bool {
	return hookstate.ReadGeneratorInput(root).Unit != "" && !hasGenerator(root)
}

// LinkRuntimeGenerator makes sure that the next reload runs the generator.
func LinkRuntimeGenerator(root, binary string) (changed bool, err error) {
	link := filepath.Join(root, RuntimeGenerator)
	target, _ := os.Readlink(link) // there is none after a boot
	if target == binary || (target == "" && hasGenerator(root)) {
		return false, nil
	}
	return true, atomicfile.Symlink(binary, link)
}

// HookGenerator is the one file that a hook writes to /etc, and only if etcd's unit requires a disk that may be late.
// systemd would cancel that start before the hook runs, so something has to be there at boot to repeat it. Under this
// name, the binary runs generator.GenerateForHooks.
const HookGenerator = "/etc/systemd/system-generators/elastic-etcd-hook-generator"

// LinkHookGenerator installs HookGenerator, unless the host has the generator. It calls hasLateDisk only if needed.
func (h Host) LinkHookGenerator(hasLateDisk func() bool) (changed bool, err error) {
	target, _ := os.Readlink(h.path(HookGenerator)) // most hosts have none
	if target == h.Program || hasGenerator(h.Root) || !hasLateDisk() {
		return false, nil
	}

	if err := h.checkProgram(); err != nil {
		return false, err
	}
	err = atomicfile.Symlink(h.Program, h.path(HookGenerator))
	return err == nil, err
}

// HasReadOnlyUnits reports whether no unit can be installed or enabled, as on NixOS.
func (h Host) HasReadOnlyUnits() bool {
	return errors.Is(unix.Access(h.path(unitcopy.Dir), unix.W_OK), unix.EROFS)
}
