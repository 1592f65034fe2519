package security

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// wantMetricsOnly checks that a certificate gives access to /metrics, but not to any key.
func wantMetricsOnly(s *scenario.SecretCluster, scraper scenario.Application, defective bool) {
	config := s.TLSConfig(scraper.CACert, scraper.Cert, scraper.Key)
	if body, err := request(s, config, http.MethodGet, "https://"+s.Hosts[0].Addr+":2379/metrics", "", ""); err != nil || !strings.Contains(body, "etcd_server_has_leader") {
		s.Errorf("/metrics: %v", err)
	}
	if _, err := s.Dial(s.Hosts[0], config, "", "").Authenticate(s.Context(), scraper.Name, ""); err == nil {
		s.Errorf("%s can log in with an empty password", scraper.Name)
	}
	wantStrangersOut(s, scraper)
	wantConfinedByGRPC(s, scraper, defective)
	wantConfinedByGateway(s, scraper, defective)
}

// wantWarnedOfFullDatabase checks that client add has printed a warning if, and only if, this etcd skips its permission
// checks during a NOSPACE alarm.
func wantWarnedOfFullDatabase(s *scenario.SecretCluster, scraper scenario.Application) {
	ctx, h := s.Context(), s.Hosts[0]
	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: 1}
	if _, err := pb.NewMaintenanceClient(s.Admin(h).ActiveConnection()).Alarm(ctx, alarm); err != nil {
		s.Fatal(err)
	}
	_, err := s.Dial(h, s.TLSConfig(scraper.CACert, scraper.Cert, scraper.Key), "", "").AuthDisable(ctx)
	if warned := strings.Contains(scraper.Log, "even the certificate"); warned != (err == nil) {
		s.Errorf("switch auth off under NOSPACE: %v, but client add has logged: %s", err, scraper.Log)
	}
	if listed := strings.Contains(scraper.Log, "nospace-skips-auth"); listed != (err == nil) {
		s.Errorf("switch auth off under NOSPACE: %v, but the table of defects says: %t", err, listed)
	}
}

// TestScrape follows docs/reference/metrics.md with a real Prometheus, which gets the printed lines as they are.
func TestScrape(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	h := s.Hosts[0]
	plain := "http://" + h.Addr + ":2381"
	s.Bootstrap("--listen-metrics-urls=" + plain)
	add := []string{"client", "add", "prometheus", "--metrics-only", "--out=prometheus"}
	s.Want(s.RunElastic(h, append(add, "--auth=no")...), 0, "even the certificate of prometheus can read and write all keys while auth is off")
	s.Want(s.RunElastic(h, "auth", "enable"), 0)
	s.Want(s.RunElastic(h, "client", "list"), 0, "prometheus  metrics only\n")
	s.Want(s.RunElastic(h, "client", "add", "prometheus", "--prefix=/", "--no-password", "--replace", "--out=prometheus"), 78, "for metrics only")
	printed := s.Want(s.RunElastic(h, add...), 0).Stdout
	renewed := s.Want(s.RunElastic(h, "client", "renew", "prometheus", "--out=renewed"), 0).Stdout
	if renewed != strings.ReplaceAll(printed, s.Lab.Dir()+"/prometheus", s.Lab.Dir()+"/renewed") {
		t.Errorf("add has printed\n%s\nand renew\n%s", printed, renewed)
	}

	if body, err := request(s, nil, http.MethodGet, plain+"/metrics", "", ""); err != nil || !strings.Contains(body, "etcd_server_has_leader") {
		t.Errorf("%s/metrics: %v", plain, err)
	}

	if body, err := request(s, nil, http.MethodPost, plain+"/v3/kv/range", "", `{"key": "YQ=="}`); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("a key at %s: %s, %v", plain, body, err)
	}

	wantScraped(s, h, renewed)
}

// wantScraped runs Prometheus until it has scraped a member.
func wantScraped(s *scenario.SecretCluster, h *cluster.Host, config string) {
	if _, err := exec.LookPath("prometheus"); err != nil {
		s.Skip("NOT TESTED: prometheus is missing (.ci/run installs it)")
	}

	if err := os.WriteFile(filepath.Join(h.Dir(), "prometheus.yml"), []byte("global: {scrape_interval: 2s}\n"+config), 0o644); err != nil {
		s.Fatal(err)
	}

	h.Shell("exec prometheus --config.file=prometheus.yml --storage.tsdb.path=tsdb --web.listen-address=" + h.Addr + ":9090")
	query := url.QueryEscape(`up{job="etcd"} == 1 and etcd_server_has_leader == 1`)
	s.Lab.WaitFor("Prometheus to scrape "+h.Name, func(ctx context.Context) error {
		answer, err := scenario.HTTPGet(ctx, "http://"+h.Addr+":9090/api/v1/query?query="+query)
		if err == nil && !strings.Contains(answer, fmt.Sprintf(`"instance":"%s:2379"`, h.Addr)) {
			err = fmt.Errorf("it answers %s", answer)
		}
		return err
	})
}
