package etcdauth

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// etcd grants a request for a range of keys only if the client's rights cover the whole range. So a right to "app/" does
// not allow a request for all keys that begin with "app", even if every such key has the slash. The rights are never
// widened for that, because they would then include the keys of "app2". The operator is told instead.

// Covers reports whether one of the client's prefixes includes all keys that begin with prefix.
func (c Client) Covers(prefix string) bool {
	return slices.ContainsFunc(c.Rights, func(r Right) bool { return r.Prefix && strings.HasPrefix(prefix, r.Key) })
}

// MayWrite is like Covers, but ignores the prefixes that the client may only read.
func (c Client) MayWrite(prefix string) bool {
	return Client{Rights: filter.Keep(c.Rights, func(r Right) bool { return r.Access != read })}.Covers(prefix)
}

// slashNote returns a note about the first prefix that the client cannot request without its final slash, or "". Patroni
// and kube-apiserver always send the slash.
func (c Client) slashNote() string {
	if strings.Contains(c.Name, "patroni") {
		return ""
	}
	for _, r := range c.Rights {
		bare := strings.TrimSuffix(r.Key, "/")
		sendsSlash := strings.HasPrefix(r.Key, defaultNamespace) || r.Key == kubernetesPrefix
		if r.Prefix && !sendsSlash && !c.Covers(bare) && checkPrefix(bare) == nil {
			return fmt.Sprintf("If the application gets \"permission denied\", it may read or watch its prefix without the final slash. Then run\n"+
				"client add again with --replace and --prefix %s, which also covers keys such as %s.", format.ShellWord(bare), format.ShellWord(bare+"2"))
		}
	}
	return ""
}

// traefikWarning returns a warning if the client seems to be for Traefik, and Traefik would be denied. Traefik removes a
// leading slash from its root key, and does not work with a final one.
func (c Client) traefikWarning() advice.Warning {
	isTraefik := func(text string) bool { return strings.Contains(strings.ToLower(text), "traefik") }
	for _, r := range c.Rights {
		rootKey := strings.Trim(r.Key, "/")
		isForTraefik := isTraefik(r.Key) || isTraefik(c.Name)
		if r.Prefix && isForTraefik && !c.Covers(rootKey) && checkPrefix(rootKey) == nil {
			return advice.Warning{
				Text: fmt.Sprintf("Traefik requests its root key without a slash at either end, which the prefix %q does not allow", r.Key),
				Hint: advice.Of("if this client is for Traefik, run client add again with --replace and --prefix %s",
					format.ShellWord(rootKey)),
			}
		}
	}
	return advice.Warning{}
}

// kubernetesPrefix is where kube-apiserver keeps its keys by default.
const kubernetesPrefix = "/registry/"

// kubeAPIServer returns the flags for kube-apiserver, one on each line, or "" for a client with which it cannot work.
//
// By default, kube-apiserver compacts etcd, and records that in the key compact_rev_key, outside its prefix. Granting
// that key is not enough, because etcd allows only root to compact. So the flags turn its compaction off.
func (i Issued) kubeAPIServer() string {
	prefixes := i.Client.writablePaths()
	if len(prefixes) == 0 || !i.Client.NoPassword {
		return ""
	}

	prefix := prefixes[0]
	if i.Client.Covers(kubernetesPrefix) {
		prefix = kubernetesPrefix
	}

	var b strings.Builder
	for _, flag := range [][2]string{
		{"servers", strings.Join(i.urls(), ",")},
		{"cafile", i.installDir().path(caFile)},
		{"certfile", i.installDir().path(certFile)},
		{"keyfile", i.installDir().path(keyFile)},
		{"prefix", path.Clean(prefix)},
		{"compaction-interval", "0"},
	} {
		b.WriteString("--etcd-" + flag[0] + "=" + format.ShellWord(flag[1]) + "\n")
	}

	return b.String()
}

// kubernetesWarning returns a warning if the client seems to be for kube-apiserver and has a password.
func (c Client) kubernetesWarning() advice.Warning {
	isDefault := func(prefix string) bool { return path.Clean(prefix) == path.Clean(kubernetesPrefix) }
	if c.NoPassword || !slices.ContainsFunc(c.writablePaths(), isDefault) {
		return advice.Warning{}
	}
	return advice.Warning{
		Text: "kube-apiserver cannot send a password",
		Hint: advice.Of("if this client is for kube-apiserver, run client add again with --no-password and --replace"),
	}
}
