package disaster

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/config/settings"
)

// twoSecretsWarning returns a warning if the restored cluster would trust two secrets. A snapshot from before a
// rotation does not record that one of them was dropped, and there is no member left to ask.
func twoSecretsWarning(s settings.Settings) string {
	if len(s.CAs) < 2 {
		return ""
	}
	return fmt.Sprintf("%s has the secrets %s, and the restored cluster trusts both, because a snapshot may be older than the record of dropped secrets: if a rotation has dropped one of them, remove it from the file before etcd starts", s.SecretFile, s.CAs)
}
