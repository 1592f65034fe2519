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
)

// Patroni keeps its keys in NAMESPACE/SCOPE/, and a prefix does not tell whether it includes the scope.
// A node that gets another namespace than its cluster has takes a second leader key, and becomes a
// second primary. So a namespace is printed as a setting only if the keys show it, or if no cluster of
// Patroni has another one.

// defaultNamespace is where Patroni keeps its keys.
const defaultNamespace = "/service/"

// keysToRead bounds a search, which must not hurt other clients. Patroni has about ten keys per cluster.
const keysToRead = 1000

// patroniKeys is what a search has found.
type patroniKeys struct {
	names   []string
	partial bool // there may be more
}

// patroniPrefixes returns the prefixes with which Patroni can work.
func (c Client) patroniPrefixes() (prefixes []string) {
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

// namespaceLines reads the keys, and returns the lines about the namespace.
func (c *Cluster) namespaceLines(ctx context.Context, client Client) string {
	prefixes := client.patroniPrefixes()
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
		marksCluster := (name == "initialize" || name == "leader") && !nested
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

// namespaceLines decides by the keys below the client's prefixes, or else by all keys.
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
		namespaces, certain = []string{guess}, len(others) == 0 && !all.partial
	}
	if coversDefault && slices.Equal(namespaces, []string{defaultNamespace}) {
		return ""
	}

	var b strings.Builder
	if len(found) == 0 {
		fmt.Fprintf(&b, "# Patroni keeps its keys in NAMESPACE/SCOPE/, which must begin with %s. It has none there yet, so check this guess.\n", quoteAll(prefixes, " or "))
		b.WriteString("# If the prefix ends with the scope, the namespace is only the part before it.\n")
	}
	comment := ""
	if !certain {
		comment = "# "
		b.WriteString("# Choose the namespace. A cluster that runs must keep its own, or it gets a second leader.\n")
	}
	for _, namespace := range namespaces {
		fmt.Fprintf(&b, "%snamespace: %s", comment, yamlString(namespace))
		if scopes := found[namespace]; len(scopes) > 0 {
			fmt.Fprintf(&b, "  # has the keys of the scope %s", quoteAll(scopes, " and "))
		}
		b.WriteString("\n")
	}
	return b.String()
}

// isDefaultScope reports whether a prefix is that of scopes in the default namespace.
func isDefaultScope(prefix string) bool {
	scope, below := strings.CutPrefix(prefix, defaultNamespace)
	return below && !strings.Contains(strings.TrimSuffix(scope, "/"), "/")
}

func quoteAll(words []string, separator string) string {
	var quoted []string
	for _, word := range words {
		quoted = append(quoted, yamlString(word))
	}
	return strings.Join(quoted, separator)
}
