package bootstrap

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// etcdFile returns a configuration file as configuration management tools write it: it lists the initial members, and
// initial-cluster-state stays "new" forever.
func etcdFile(h *cluster.Host, founders ...*cluster.Host) string {
	text := fmt.Sprintf(`name: %s
data-dir: %s
initial-advertise-peer-urls: %s
listen-peer-urls: %[3]s
listen-client-urls: %s
advertise-client-urls: %[4]s
initial-cluster: %s
initial-cluster-state: new
`, h.Name, h.DataDir, h.PeerURL(), h.ClientURL(), cluster.InitialCluster(founders...))
	if strings.HasPrefix(h.ClientURL(), "https:") {
		for _, port := range []string{"client", "peer"} {
			c := h.Certs()
			text += fmt.Sprintf("%s-transport-security:\n  cert-file: %s\n  key-file: %s\n  trusted-ca-file: %s\n  client-cert-auth: true\n", port, c.Cert, c.Key, c.CA)
		}
	}

	return text
}

// TestConfigFile replaces the disk of a member that uses mutual TLS. elastic-etcd takes the member's settings only from
// etcd's configuration file.
func TestConfigFile(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			s.Lab.Secure()
			hosts := s.Lab.Hosts(3, version)
			s.Lab.Found(hosts...)
			h := hosts[2]
			file := s.SaveConfig(etcdFile(h, hosts...))
			h.Kill()
			h.Wipe()
			r := s.Lab.Elastic("-o=yaml", "--config-file="+file, s.VersionFlag(h), "-dead-after=3s", "-timeout=90s")
			s.Want(r, 0, "join-listed")
			h.Launch(nil, "--config-file="+s.SaveConfig(r.Stdout))
			s.Lab.WaitHealthy(3, hosts...)
			r = s.Lab.ElasticRun(cluster.Command{Args: []string{"hold"}, Env: []string{"ETCD_CONFIG_FILE=" + file}})
			if r.Code != 0 {
				t.Fatalf("hold: %s", r)
			}
		})
	}
}

// TestConfigFileAsSaved passes configuration files, with the quirks that people and editors put into them, to both etcd
// and elastic-etcd. Either both must read the same name, or both must reject the file.
func TestConfigFileAsSaved(t *testing.T) {
	slots.Parallel(t)
	named := func(line string) func(string) string {
		return func(text string) string { _, rest, _ := strings.Cut(text, "\n"); return line + "\n" + rest }
	}

	with := func(line string) func(string) string { return func(text string) string { return text + line + "\n" } }
	forms := []struct {
		what, name string // an empty name means that etcd rejects the file
		save       func(string) string
	}{
		{"by Notepad", "n1", func(text string) string {
			return "\ufeff" + strings.ReplaceAll(named("name: n1 # first")(text), "\n", "\r\n")
		}},
		{"a quoted number, and empty values", "1", named("---\nname: '1'\nwal-dir:\ndiscovery: ''\nheartbeat-interval:")},
		{"capitals, and a key twice", "n1", named("Name: n0\nName: n1")},
		{"no name", "default", named("name:")},
		{"a number as the name", "", named("name: 1")},
		{"a quoted count", "", with(`snapshot-count: "10000"`)},
		{"a bare retention", "", with("auto-compaction-retention: 1")},
		{"a tab", "", with("\tlog-level: info")},
	}

	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		for _, form := range forms {
			t.Run(version+" "+form.what, func(t *testing.T) {
				s := scenario.New(t, 1)
				h := s.Lab.Host(version)
				h.Name = form.name
				if form.name == "" {
					h.Name = "1"
				}

				file := s.SaveConfig(form.save(etcdFile(h, h)))
				h.Launch(nil, "--config-file="+file)
				if form.name == "" {
					r := s.Lab.Elastic("-o=yaml", "--config-file="+file, s.VersionFlag(h))
					if code := h.WaitExit(); code == 0 || r.Code != 78 || !strings.Contains(r.Stderr, file) {
						t.Fatalf("etcd exited with status %d, and elastic-etcd: %s", code, r)
					}
					return
				}

				s.Lab.WaitFor("the name", func(ctx context.Context) error { return hasName(ctx, h) })
				h.Stop()
				r := s.Lab.Elastic("-o=yaml", "--config-file="+file, s.VersionFlag(h))
				s.Want(r, 0, scenario.ResumeReasons)
				h.Launch(nil, "--config-file="+s.SaveConfig(r.Stdout))
				s.Lab.WaitHealthy(1, h)
				s.Lab.WaitFor("the same name", func(ctx context.Context) error { return hasName(ctx, h) })
			})
		}
	}
}

func hasName(ctx context.Context, h *cluster.Host) error {
	m, err := h.TryMembership(ctx)
	if err == nil && m.Members[0].Name != h.Name {
		err = fmt.Errorf("the member is called %q", m.Members[0].Name)
	}
	return err
}
