package etcdconf

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/unitfile"
)

// PathForEtcd returns the path at which etcd finds a file of the host. That is the same path, unless etcd's container
// mounts the file only somewhere else.
func (c Config) PathForEtcd(onHost string) string {
	if c.Launch != Container || !c.IsFullyAnalyzed() {
		return onHost
	}
	if inside, isMounted := c.start.Container.PathOf(onHost); isMounted {
		return inside
	}
	return onHost
}

// ContainerLacks reports whether it is certain that etcd runs in a container, and that nothing of the host is mounted at
// the path in a setting. The image may still have a file there.
func (c Config) ContainerLacks(flag string) bool {
	path := c.Get(flag)
	mayHave := func(s launch.Start) bool {
		_, isMounted := s.Container.HostPath(path)
		return isMounted || s.Opaque || s.Uncertainty != "" || s.Container.MayHaveOtherMounts
	}
	if c.Launch != Container || !filepath.IsAbs(path) || mayHave(c.start) {
		return false
	}

	// A script may mount what the variables name, and only the start of etcd sets the derived ones.
	environ := maps.Clone(c.process.Environ)
	for flag, v := range c.values {
		if v.From == Derived {
			environ[unitfile.Variable(flag)] = v.Text
		}
	}

	return !slices.ContainsFunc(c.possibleStarts(environ, nil), mayHave)
}

// KnowsMounts reports whether Mounts is complete.
func (c Config) KnowsMounts() bool {
	if c.Launch != Container {
		return true
	}
	return c.IsFullyAnalyzed() && c.start.Container != nil && !c.start.Container.MayHaveOtherMounts
}

// Mounts returns the known mounts of etcd's container.
func (c Config) Mounts() []launch.Mount {
	if c.start.Container == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.start.Container.Mounts), func(m launch.Mount) bool {
		return !launch.Known(m.Source + m.Target)
	})
}

// MountRemedy says how to let etcd's container read a directory of the host at the same path.
func (c Config) MountRemedy(dir string) string {
	return mountRemedy(c.start.Container, dir+":"+dir+":ro")
}

func mountRemedy(container *launch.Container, volume string) string {
	if container.Engine == "podman" && container.At.File == "" {
		return fmt.Sprintf("add -v %s after podman %s in ExecStart=, or Volume=%[1]s to a quadlet", volume, container.Verb)
	}
	return fmt.Sprintf("add -v %s after %s %s in %s", volume, container.Engine, container.Verb, container.At)
}
