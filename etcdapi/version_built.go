package etcdapi

import (
	"debug/buildinfo"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	serverModule = "go.etcd.io/etcd/server/v3"
	apiModule    = "go.etcd.io/etcd/api/v3" // has the version that etcd --version prints
)

// versionFromBuildInfo reads the release from the build information in an etcd binary, which is 50 times as fast as
// running it. etcd 3.5 and later have this information, although some distributions' builds lack it. A file
// that other users can change is not read, because the parser is not designed for hostile input.
func versionFromBuildInfo(binary string) (joiner.Release, bool) {
	if boundedfile.AsNobody(binary) != nil {
		return joiner.Release{}, false
	}
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return joiner.Release{}, false
	}
	modules := append(info.Deps, &info.Main)
	if moduleVersion(modules, serverModule) == "" {
		return joiner.Release{}, false
	}
	v := moduleVersion(modules, apiModule)
	r, err := ParseRelease(v)
	return r, err == nil && !strings.Contains(v, "-") // a version with a hyphen, such as that of a commit after a release, is not reliable
}

func moduleVersion(modules []*debug.Module, path string) string {
	i := slices.IndexFunc(modules, func(m *debug.Module) bool { return m.Path == path })
	if i < 0 {
		return ""
	}
	return modules[i].Version
}
