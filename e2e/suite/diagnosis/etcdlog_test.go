package diagnosis

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestStatusLogsNoError runs the commands that probe the JSON gateway, which connects with a certificate that names no user.
func TestStatusLogsNoError(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	h := s.Hosts[0]
	s.Bootstrap()
	s.Want(s.RunElastic(h, "auth", "enable"), 0)
	before := len(h.Log())
	for _, command := range []string{"status", "metrics", "doctor"} {
		if r := s.RunElastic(h, command); r.Stdout == "" {
			t.Errorf("%s: %s", command, r)
		}
	}

	if added := h.Log()[before:]; strings.Contains(added, `"level":"error"`) {
		t.Errorf("etcd has logged:\n%s", added)
	}
}

func TestDoctorNamesAnExpiredClient(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	lab.Secure()
	h := lab.Hosts(1, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])[0]
	lab.Found(h)
	expired := lab.DatedCerts("expired", time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
	pair, err := tls.LoadX509KeyPair(expired.Cert, expired.Key)
	if err != nil {
		t.Fatal(err)
	}

	client := tls.Dialer{Config: &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}}
	lab.WaitFor("doctor to report the client", func(ctx context.Context) error {
		conn, err := client.DialContext(ctx, "tcp", strings.TrimPrefix(h.ClientURL(), "https://"))
		if err != nil {
			return err
		}
		defer conn.Close() // with TLS 1.3, etcd rejects the certificate after the client has finished its handshake
		if r := h.Elastic(append(scenario.TLSFlags(lab.ClientCerts()), "doctor")...); r.Code != 4 || !strings.Contains(r.Stdout, "(client-expired)") {
			return errors.New(r.String())
		}
		return nil
	})
}
