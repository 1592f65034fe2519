package disaster

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
)

func TestRestoreWarnsOfTwoSecrets(t *testing.T) {
	var s settings.Settings
	s.CAs = secret.CAs{{ID: "5e1c07aa"}}
	if text := twoSecretsWarning(s); text != "" {
		t.Errorf("with one secret: %s", text)
	}
	s.CAs = append(s.CAs, &secret.CA{ID: "c93b41f2"})
	if text := twoSecretsWarning(s); !strings.Contains(text, "5e1c07aa and c93b41f2") {
		t.Errorf("with two secrets: %q", text)
	}
}
