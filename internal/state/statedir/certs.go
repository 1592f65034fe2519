package statedir

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// BeforeFile is a file in the certificate directory. It contains a JSON object with the settings of etcd's last start
// that remain from the time before the cluster had a secret, such as http URLs.
const BeforeFile = "before.json"

// DroppedFile is a file in the certificate directory. It lists the secrets that the cluster has dropped.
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
	// If the first file on this host was a history record, the state directory was created with access for root only.
	if info, err := os.Stat(stateDir); err == nil && info.Mode()&0o001 == 0 {
		_ = os.Chmod(stateDir, dirMode) // if this fails, etcd names the file that it cannot read
	}
	return nil
}
