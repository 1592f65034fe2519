package settings

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// IgnoredSecret describes a line of the secret file with a secret that the cluster has dropped. It is not a configuration
// error, because the host works without that secret. The zero value means that there is no such line.
type IgnoredSecret struct{ ID, Warning string }

// IgnoreDropped removes a dropped secret from CAs, unless it is the only secret. It returns a warning about that secret,
// or "" if CAs is unchanged.
func (t *TLS) IgnoreDropped(dropped secret.Dropped) (warning string) {
	warning = rotation.IgnoredLine(t.SecretFile, t.CAs, dropped)
	if warning != "" {
		t.IgnoredSecret = IgnoredSecret{t.CAs[slices.IndexFunc(t.CAs, dropped.Has)].ID, warning}
		t.CAs = t.CAs.Except(dropped)
	}
	return warning
}
