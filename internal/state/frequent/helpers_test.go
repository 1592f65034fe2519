package frequent

import (
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

var newKeys = signed.Keys{"0000000b": []byte("the new key")}

const sampleKey = "../backup/testdata/identity.txt"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func sampleIdentities() []age.Identity { return must(snapfile.ReadIdentities([]string{sampleKey})) }

func wantExit(t *testing.T, err error, code int, text string) {
	t.Helper()
	if err == nil || exit.Code(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want exit code %d and %q", err, code, text)
	}
}

func catalogOf(s backup.Store, keys signed.Keys) backup.Catalog {
	return backup.CatalogOf(s, keys)
}

func putObject(t *testing.T, s backup.Store, name string, content []byte) {
	must(0, s.Put(t.Context(), name, content))
}
