package statedir

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// BeforeFile is in the directory of the certificates. It has the settings from before the secret with
// which etcd last started, as a JSON object.
const BeforeFile = "before.json"

// DroppedFile is in the directory of the certificates, too. It has the secrets that the cluster has dropped.
const DroppedFile = "dropped.json"

// CertsDir returns the directory for the certificates of a unit, below a root directory.
func CertsDir(root, unit string) string {
	name := "tls"
	if bare := strings.TrimSuffix(unit, ".service"); bare != "etcd" && bare != "etcd-member" {
		name += "-" + bare
	}
	return filepath.Join(root, Dir, name)
}

// MakeCertsDir creates a directory for certificates that etcd's user can enter, whatever the umask is.
func MakeCertsDir(path string) error { return makeCertsDir(Dir, filepath.Clean(path)) }

func makeCertsDir(stateDir, path string) error {
	if err := atomicfile.MakeDirs(path); err != nil || filepath.Dir(path) != stateDir {
		return err
	}
	// A host whose first file was a record of the history has a directory for root alone.
	if info, err := os.Stat(stateDir); err == nil && info.Mode()&0o001 == 0 {
		_ = os.Chmod(stateDir, dirMode) // if this fails, etcd names the file that it cannot read
	}
	return nil
}
