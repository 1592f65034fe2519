package etcdauth

import (
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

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
	if i.Client.covers(kubernetesPrefix) {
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
func (c Client) kubernetesWarning() (none format.Warning) {
	isDefault := func(prefix string) bool { return path.Clean(prefix) == path.Clean(kubernetesPrefix) }
	if c.NoPassword || !slices.ContainsFunc(c.writablePaths(), isDefault) {
		return none
	}
	return format.Warning{
		Text: "kube-apiserver cannot send a password",
		Hint: "if this client is for kube-apiserver, run client add again with --no-password and --replace",
	}
}
