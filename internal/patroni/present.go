package patroni

import (
	"context"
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
