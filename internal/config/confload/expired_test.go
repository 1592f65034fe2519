package confload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestExpiredMayBeTheClock: a certificate that seems expired and cannot be renewed causes a temporary error, not a
// refusal.
func TestExpiredMayBeTheClock(t *testing.T) {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}

	certs := &membercerts.Host{Dir: membercerts.Dir(filepath.Join(t.TempDir(), "tls")), CAs: secret.CAs{ca}, Names: []string{"10.0.0.1"}, Lifetime: time.Hour}
	if _, err := certs.Renew(time.Now().AddDate(-1, 0, 0)); err != nil {
		t.Fatal(err)
	}

	if err := os.Chmod(string(certs.Dir), 0o777); err != nil { // no certificate is issued into a world-writable directory
		t.Fatal(err)
	}

	if err := Renew(certs); exit.Code(err) != joiner.ExitNotNow || !strings.Contains(err.Error(), "clock") {
		t.Errorf("exit code %d: %v", exit.Code(err), err)
	}
}
