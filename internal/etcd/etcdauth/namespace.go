package etcdauth

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Patroni keeps its keys in NAMESPACE/SCOPE/, and there is no way to know from a prefix whether it includes the scope.
// A wrong guess is dangerous: a node with a different namespace than the rest of its cluster takes a second leader
// key, and becomes a second primary. So the namespace is printed as an active setting only if existing keys confirm
// it, or if no Patroni cluster uses a different one. Otherwise it is printed as a comment.

// defaultNamespace is where Patroni keeps its keys by default.
const defaultNamespace = "/service/"

// keysToRead limits a search, so that it does not slow down other clients. Patroni has about ten keys per cluster.
const keysToRead = 1000

// patroniKeys is what a search has found.
type patroniKeys struct {
	names   []string
	partial bool // there may be more
}

// writablePaths returns the prefixes with which Patroni and kube-apiserver can work.
func (c Client) writablePaths() (prefixes []string) {
	for _, r := range c.Rights {
		isPath := strings.HasPrefix(r.Key, "/") && !strings.Contains(r.Key, "//")
		if r.Prefix && r.Access == readWrite && isPath {
			prefixes = append(prefixes, r.Key)
		}
	}
	return prefixes
}

func (c *Cluster) keysBelow(ctx context.Context, prefixes ...string) (found patroniKeys) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	for _, prefix := range prefixes {
		answer, err := c.client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithLimit(keysToRead))
		found.partial = found.partial || err != nil || answer.More
		if err == nil {
			for _, kv := range answer.Kvs {
				found.names = append(found.names, string(kv.Key))
			}
		}
	}
	return found
}

// namespaceLines searches for Patroni's keys, and returns the lines of patroni.yml that set the namespace.
func (c *Cluster) namespaceLines(ctx context.Context, client Client) string {
	prefixes := client.writablePaths()
	if len(prefixes) == 0 || client.NoPassword {
		return ""
	}
	return namespaceLines(prefixes, c.keysBelow(ctx, prefixes...), c.keysBelow(ctx, "/"))
}

// scopes returns the scopes of Patroni's clusters, by their namespaces.
func (k patroniKeys) scopes() map[string][]string {
	dirs := map[string]bool{}
	for _, key := range k.names {
		dir, name := path.Dir(key), path.Base(key)
		nested := path.Base(dir) == "members" || path.Base(dir) == "optime"
		isClusterKey := name == "initialize" || name == "leader"
		marksCluster := isClusterKey && !nested
		if marksCluster && dir != "/" && utf8.ValidString(key) {
			dirs[dir] = true
		}
	}

	all := map[string][]string{}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		// With Citus, each group has a number below the scope, and the coordinator's is 0.
		if parent := path.Dir(dir); dirs[parent+"/0"] && strings.Trim(path.Base(dir), "0123456789") == "" {
			dir = parent
		}
		namespace, scope := path.Split(dir)
		if !slices.Contains(all[namespace], scope) {
			all[namespace] = append(all[namespace], scope)
		}
	}

	return all
}

// namespaceLines derives the namespace from the keys below the client's prefixes. If none of those are Patroni's, it
// guesses, and checks the guess against all keys.
func namespaceLines(prefixes []string, own, all patroniKeys) string {
	coversDefault := slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(defaultNamespace, p) })
	found := own.scopes()
	namespaces := slices.Sorted(maps.Keys(found))
	certain := len(found) == 1 && !own.partial
	if len(found) == 0 {
		guess := prefixes[0]
		if coversDefault || slices.ContainsFunc(prefixes, isDefaultScope) {
			guess = defaultNamespace
		}
		others := all.scopes()
		delete(others, guess)
		namespaces = []string{guess}
		certain = len(others) == 0 && !all.partial
	}

	if coversDefault && slices.Equal(namespaces, []string{defaultNamespace}) {
		return ""
	}

	var b strings.Builder
	if len(found) == 0 {
		fmt.Fprintf(&b, "# Patroni keeps its keys in NAMESPACE/SCOPE/, which must begin with %s. "+
			"It has no keys there yet, so check this guess.\n", format.Join(prefixes, " or ", yamlString))
		b.WriteString("# If the prefix ends with the scope, the namespace is only the part before it.\n")
	}

	comment := ""
	if !certain {
		comment = "# "
		b.WriteString("# Choose the namespace. A running cluster must keep its current one, or it gets a second leader.\n")
	}

	for _, namespace := range namespaces {
		fmt.Fprintf(&b, "%snamespace: %s", comment, yamlString(namespace))
		if scopes := found[namespace]; len(scopes) > 0 {
			fmt.Fprintf(&b, "  # has the keys of the scope %s", format.Join(scopes, " and ", yamlString))
		}
		b.WriteString("\n")
	}

	return b.String()
}

// isDefaultScope reports whether a prefix selects one or more scopes in the default namespace.
func isDefaultScope(prefix string) bool {
	scope, below := strings.CutPrefix(prefix, defaultNamespace)
	return below && !strings.Contains(strings.TrimSuffix(scope, "/"), "/")
}
