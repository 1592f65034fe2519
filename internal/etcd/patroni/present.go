package patroni

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// HasKeys reports whether Patroni has used this etcd. Unlike Read, it also finds a cluster whose nodes are
// locked out: their keys expire, but DIR/initialize and DIR/config stay.
func HasKeys(ctx context.Context, store Store, etcd joiner.ID) bool {
	names, _, _ := findKeys(ctx, store, etcd) // a user may lack the right
	lasts := func(name string) bool {
		dir, isConfig := strings.CutSuffix(name, "/config")
		return isConfig && slices.Contains(names, dir+"/initialize")
	}
	isUsual := func(name string) bool {
		_, key, _ := strings.Cut(strings.TrimPrefix(name, defaultNamespace), "/")
		return strings.HasPrefix(name, defaultNamespace) && slices.Contains([]string{"config", "initialize", "leader"}, key)
	}
	if slices.ContainsFunc(names, lasts) || slices.ContainsFunc(names, isUsual) {
		return true
	}
	found, _ := Read(ctx, store, etcd)
	return len(found.Clusters) > 0
}

// usualNamespace matches Patroni's default, Debian's, and those of the common installers.
var usualNamespace = regexp.MustCompile(`^/(service|db|pg)$|postgres|patroni`)

// UsesV2 reports whether a top-level directory of the v2 store seems to be Patroni's. local is the result of LocalDirs.
// A directory that also has a cluster in the v3 store is taken for the remains of a migration.
func UsesV2(v2, local []string, v3 []Cluster) bool {
	return slices.ContainsFunc(v2, func(top string) bool {
		isBelow := func(dir string) bool { return strings.HasPrefix(dir, top+"/") }
		migrated := slices.ContainsFunc(v3, func(c Cluster) bool { return isBelow(c.Dir) })
		return !migrated && (usualNamespace.MatchString(top) || slices.ContainsFunc(local, isBelow))
	})
}
