package settings

import (
	"errors"
	"maps"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// ManifestKeys returns the keys for the manifests of snapshots. A secret that cannot be used is an error, because it
// would otherwise turn the verification off.
func (s Settings) ManifestKeys(formerSecretFile string) (rollout.Keys, error) {
	if s.Secret && s.CAs == nil {
		return nil, exit.Refused(errors.New("snapshots in a bucket are signed with the secret, which cannot be used: " +
			"to see why, run elastic-etcd check-config as root"))
	}
	keys := s.CAs.RolloutKeys()
	if formerSecretFile != "" {
		former, err := secret.ReadFile(formerSecretFile)
		if err != nil {
			return nil, exit.Usagef("--former-secret-file: %w", err)
		}
		maps.Copy(keys, former.RolloutKeys())
	}
	return keys, nil
}
