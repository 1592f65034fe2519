package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestSecretIsNotEchoed(t *testing.T) {
	text := secret.New().Reveal()

	_, err := ParseAssignments([]string{"log-level=" + text})

	if !strings.Contains(fmt.Sprint(err), "contains a secret") {
		t.Errorf("error = %v, want a refusal that does not quote the secret", err)
	}
}

func TestReadCredentials(t *testing.T) {
	c := newCluster(t, 1)
	read := func(keys clusterconf.Credentials) (string, error) {
		file := filepath.Join(t.TempDir(), "credentials")
		c.must(os.WriteFile(file, []byte(keys.File()), 0o600))
		return ReadCredentials(file, c.keys())
	}

	want := clusterconf.Credentials{AccessKeyID: "id", SecretAccessKey: "key"}

	value, err := read(want)
	c.must(err)

	if got, err := clusterconf.DecryptCredentials(c.keys(), value); got != want {
		t.Errorf("decrypted keys = %v (%v), want %v", got, err, want)
	}

	if got := display(clusterconf.BucketCredentials, value); got != "(encrypted)" {
		t.Errorf("the keys are shown as %q, want (encrypted)", got)
	}

	if _, err := read(clusterconf.Credentials{AccessKeyID: "id", SecretAccessKey: "two words"}); exit.Code(err) != exit.CodeUsage {
		t.Errorf("error for a key of two words = %v, want a usage error", err)
	}
}
