package settings

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// IgnoredSecret is a line of the secret file with a secret that the cluster has dropped. It is no mistake
// in the configuration, because the host works without it. The zero value stands for no such line.
type IgnoredSecret struct{ ID, Warning string }

// IgnoreDropped takes a dropped secret out of CAs, unless that is the only one. It returns the warning
// for it, or "" if CAs stays as it is.
func (t *TLS) IgnoreDropped(dropped secret.Dropped) (warning string) {
	warning = rotation.IgnoredLine(t.SecretFile, t.CAs, dropped)
	if warning != "" {
		t.IgnoredSecret = IgnoredSecret{t.CAs[slices.IndexFunc(t.CAs, dropped.Has)].ID, warning}
		t.CAs = t.CAs.Except(dropped)
	}
	return warning
}
