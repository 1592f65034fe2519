package launch

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/symlinks"
)

// Container is a container that a command runs or creates.
type Container struct {
	Engine string // docker, podman or nerdctl
	Verb   string // run or create
	Image  string
	At     Place
	Mounts []Mount
	// MayHaveOtherMounts means that the container may get files of the host in a way that Mounts does not show.
	MayHaveOtherMounts bool
}

// Mount is a directory or file of the host in a container.
type Mount struct {
	Source string // contains Unknown for a volume whose location is unknown
	Target string
}

// HostPath translates an absolute path in the container to the path on the host. visible is false if no mount
// contains the path. A nil container means the host itself.
func (c *Container) HostPath(path string) (onHost string, visible bool) {
	if c == nil {
		return path, true
	}
	longest := -1
	for _, m := range c.Mounts {
		if below, err := filepath.Rel(m.Target, path); err == nil && filepath.IsLocal(below) && len(m.Target) > longest {
			onHost = filepath.Join(m.Source, below)
			longest = len(m.Target)
		}
	}
	return onHost, longest >= 0
}

// PathOf is the inverse of HostPath. If the container has a file in several places, the same path is preferred.
func (c *Container) PathOf(onHost string) (inside string, visible bool) {
	if c == nil {
		return onHost, true
	}

	candidates := []string{onHost}
	for _, m := range c.Mounts {
		below, err := filepath.Rel(symlinks.ResolveExisting(m.Source), symlinks.ResolveExisting(onHost))
		if err == nil && filepath.IsLocal(below) && Known(m.Target) {
			candidates = append(candidates, filepath.Join(m.Target, below))
		}
	}

	for _, path := range candidates { // another mount may cover it
		if source, isMounted := c.HostPath(path); isMounted && SamePath(source, onHost) {
			return path, true
		}
	}

	return "", false
}

// SamePath reports whether two paths on the host lead to the same file, which need not exist yet.
func SamePath(a, b string) bool { return symlinks.ResolveExisting(a) == symlinks.ResolveExisting(b) }

// release matches an etcd image whose tag identifies a single release. The tags of registry.k8s.io end with a
// build number. It does not match a moving tag such as v3.5, or an image with a digest, which overrides the tag.
var release = regexp.MustCompile(`(?:^|/)etcd:v?(\d+\.\d+\.\d+)(?:-(?:\d+|amd64|arm64))?$`)

// Version returns the release of etcd that the tag of the image names, "" for none.
func (c *Container) Version() string {
	if c == nil {
		return ""
	}
	if found := release.FindStringSubmatch(c.Image); found != nil {
		return found[1]
	}
	return ""
}

func (sim *simulator) mounts(host *state, engine string, o options) (mounts []Mount) {
	add := func(source, target string) {
		switch {
		case strings.HasPrefix(source, "/") || strings.HasPrefix(source, "."):
			source = host.abs(source)
		case source != "":
			source = sim.volume(host, engine, source)
		default: // an anonymous volume, which disappears with the container
			return
		}
		mounts = append(mounts, Mount{Source: source, Target: filepath.Clean(target)})
	}

	for _, volume := range o.values("-v", "--volume") {
		if parts := strings.Split(volume, ":"); len(parts) > 1 {
			add(parts[0], parts[1])
		}
	}

	for _, mount := range o.values("--mount") {
		keys := map[string]string{}
		for field := range strings.SplitSeq(mount, ",") {
			key, value, _ := strings.Cut(field, "=")
			keys[key] = value
		}
		add(cmp.Or(keys["source"], keys["src"]), cmp.Or(keys["target"], keys["destination"], keys["dst"]))
	}

	if o.has("--volumes-from") {
		mounts = append(mounts, Mount{Source: "/" + Unknown, Target: "/"})
	}

	return mounts
}

// defaultMounts matches a setting in containers.conf that gives all of podman's containers a mount.
var defaultMounts = regexp.MustCompile(`(?m)^\s*(volumes|mounts)\s*=`)

// mayHaveOtherMounts reports whether a container may get files of the host that its known mounts do not contain. One
// that is only created may get them from docker cp.
func (sim *simulator) mayHaveOtherMounts(host *state, c *Container, o options) bool {
	hasUnknownVolume := !Known(strings.Join(o.values("-v", "--volume", "--mount"), ""))
	hasUnknownOption := slices.ContainsFunc(o, func(each option) bool { return !Known(each.name) })
	hasOtherSource := o.has("--rootfs", "--secret", "--pod", "--pod-id-file", "--volumes-from")
	if c.Verb == "create" || hasUnknownVolume || hasUnknownOption || hasOtherSource || !Known(c.Image) {
		return true
	}

	if c.Engine != "podman" {
		return false
	}

	dropIns, _ := filepath.Glob("/etc/containers/containers.conf.d/*.conf") // the pattern is valid
	setsMounts := func(file string) bool { return defaultMounts.MatchString(sim.content(host, file)) }
	_, err := os.Stat("/etc/containers/mounts.conf")
	return err == nil || slices.ContainsFunc(append(dropIns, "/etc/containers/containers.conf"), setsMounts)
}

// volume returns the directory of a named volume, if the engine keeps its volumes where expected.
func (sim *simulator) volume(host *state, engine, name string) string {
	var docker struct {
		Root string `json:"data-root"`
	}
	_ = json.Unmarshal([]byte(sim.content(host, "/etc/docker/daemon.json")), &docker) // it need not exist
	root := map[string]string{"docker": cmp.Or(docker.Root, "/var/lib/docker"), "podman": "/var/lib/containers/storage"}[engine]
	dir := filepath.Join(root, "volumes", name, "_data")
	if _, err := os.Stat(dir); root == "" || err != nil {
		return "/" + Unknown
	}
	return dir
}
