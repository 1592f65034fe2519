package confload

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

var update = flag.Bool("update", false, "write testdata/settings.txt")

// defaults returns the options of a command line without flags.
func defaults() settings.Options {
	return settings.Options{
		PeerURLs: settings.DefaultPeerURL, ClusterSize: -1, Strategy: "replace", Learner: "auto", StaleData: "archive", DataCheck: "refuse",
		DeadAfter: time.Second, Timeout: time.Minute,
		Sources: settings.SourceOptions{ClientPort: 2379, InitialClusterState: "existing", InitialClusterToken: settings.DefaultClusterToken},
		Fleet:   settings.FleetOptions{CertLifetime: 24 * time.Hour},
	}
}

// unitWith returns etcd's unit with these variables.
func unitWith(variables ...string) *etcdunit.Start {
	u := generator.Unit{Name: "etcd.service", Loaded: true, Command: []string{"/usr/bin/etcd"}, Environment: map[string]string{}}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		u.Environment["ETCD_"+name] = value
	}
	return etcdunit.Of(u).Next()
}

func writeSecret(t *testing.T, path string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(secret.New().Reveal()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// inputs are the rows of TestSettings. Each one modifies a host that has no flags and no unit.
func inputs(dir string) []namedInput {
	fleet := func(in *Input) {
		in.Options.Fleet.Hosts, in.Options.Fleet.Address, in.Options.Given.Source = "127.0.0.1,127.0.0.2,127.0.0.3", "127.0.0.2", true
		in.Options.DataDir, in.Options.Given.DataDir = dir+"/data", true
	}

	secure := func(in *Input) { fleet(in); in.Options.Fleet.SecretFile = dir + "/secret" }
	return []namedInput{
		{"nothing", func(*Input) {}},
		{"a name and endpoints", func(in *Input) { in.Options.Name, in.Options.Sources.Endpoints = "n1", "10.0.0.2" }},
		{"a unit", func(in *Input) {
			in.Unit = unitWith("NAME=n1", "DATA_DIR=/nonexistent/n1", "WAL_DIR=/nonexistent/wal", "INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380", "ADVERTISE_CLIENT_URLS=http://10.0.0.1:2379")
		}},
		{"a unit with peer files", func(in *Input) {
			in.Unit = unitWith("NAME=n1", "INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380", "PEER_CERT_FILE=/peer.pem", "PEER_KEY_FILE=/peer.key", "PEER_TRUSTED_CA_FILE=/ca.pem")
		}},
		{"hosts", fleet},
		{"hosts and compaction", func(in *Input) { fleet(in); in.Options.Fleet.Compaction = time.Hour }},
		{"hosts and pre-vote", func(in *Input) { fleet(in); in.Options.PreVote = "yes" }},
		{"hosts and etcd's own pre-vote", func(in *Input) { fleet(in); in.Options.PreVote, in.Unit = "yes", unitWith("PRE_VOTE=false") }},
		{"hosts and etcd's variables", func(in *Input) { fleet(in); in.Env = []string{"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379"} }},
		{"hosts and a forced cluster", func(in *Input) { fleet(in); in.Env = []string{"ETCD_FORCE_NEW_CLUSTER=true"} }},
		{"a secret", secure},
		{"a founder", func(in *Input) { secure(in); in.Options.Fleet.New = true }},
		{"a group outgrows its list", func(in *Input) { fleet(in); in.Options.Fleet.Group = true }},
		{"a host outside the list", func(in *Input) { secure(in); in.Options.Fleet.Address = "127.0.0.9" }},
		{"named hosts with ports", func(in *Input) { secure(in); in.Options.Fleet.Hosts = "a=127.0.0.1:1,b=127.0.0.2:2" }},
		{"a secret and the stock values of a package", func(in *Input) {
			secure(in)
			in.Unit = unitWith("NAME=default", "LISTEN_PEER_URLS=http://localhost:2380", "ADVERTISE_CLIENT_URLS=http://localhost:2379")
		}},
		{"a secret and http", func(in *Input) {
			secure(in)
			in.Unit = unitWith("NAME=n2", "INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.2:2380", "LISTEN_PEER_URLS=http://127.0.0.2:2380", "LISTEN_CLIENT_URLS=http://127.0.0.2:2379")
		}},
		{"a secret and another CA", func(in *Input) {
			secure(in)
			in.Unit = unitWith("PEER_CERT_FILE=/peer.pem", "PEER_KEY_FILE=/peer.key", "PEER_TRUSTED_CA_FILE=/ca.pem")
		}},
		{"a secret and a host that is no member", func(in *Input) {
			in.Options.Fleet.Hosts, in.Options.Fleet.SecretFile = "127.0.0.1", dir+"/secret"
		}},
		{"a secret that all can read", func(in *Input) { fleet(in); in.Options.Fleet.SecretFile = dir + "/public" }},
		{"a missing secret", func(in *Input) { fleet(in); in.Options.Fleet.SecretFile = dir + "/missing" }},
		{"a secret that only signs", func(in *Input) { fleet(in); in.Options.Fleet.SigningSecretFile = dir + "/secret" }},
		{"a signing secret that all can read", func(in *Input) { fleet(in); in.Options.Fleet.SigningSecretFile = dir + "/public" }},
		{"a missing signing secret", func(in *Input) { fleet(in); in.Options.Fleet.SigningSecretFile = dir + "/missing" }},
		{"a secret overrides a signing secret", func(in *Input) { secure(in); in.Options.Fleet.SigningSecretFile = dir + "/missing" }},
		{"the client port in the list", func(in *Input) { fleet(in); in.Options.Fleet.Hosts = "127.0.0.1:2379" }},
		{"two lists", func(in *Input) { fleet(in); in.Options.Sources.InitialCluster = "a=http://127.0.0.1:2380" }},
	}
}

type namedInput struct {
	name   string
	change func(*Input)
}

// TestSettings compares the settings that each input yields for each purpose with a stored table. After running it with
// -update, read the diff.
func TestSettings(t *testing.T) {
	table, err := filepath.Abs("testdata/settings.txt")
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	t.Chdir(dir) // for the default data dir
	writeSecret(t, dir+"/secret")
	writeSecret(t, dir+"/public")
	if err := os.Chmod(dir+"/public", 0o644); err != nil {
		t.Fatal(err)
	}

	var b strings.Builder
	for _, c := range inputs(dir) {
		for _, p := range []struct {
			name string
			Purpose
		}{{"start", DryRun}, {"member", Member}, {"observer", Observer}} {
			in := Input{Options: defaults(), Unit: etcdunit.OfFile("").Next(), Root: dir}
			c.change(&in)
			s, err := Resolve(t.Context(), in, p.Purpose)
			fmt.Fprintf(&b, "== %s: %s\n%s", c.name, p.name, describe(s, err))
		}
	}

	got := strings.ReplaceAll(b.String(), dir, "DIR")
	if *update {
		if err := os.WriteFile(table, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	text, err := os.ReadFile(table)
	if err != nil {
		t.Fatal(err)
	}

	wanted := strings.Split(string(text), "== ")
	for i, block := range strings.Split(got, "== ") {
		if i >= len(wanted) || block != wanted[i] {
			t.Fatalf("%s\nwant %s", block, wanted[min(i, len(wanted)-1)])
		}
	}
}

func describe(s settings.Settings, err error) string {
	if err != nil {
		return fmt.Sprintf("exit %d: %v\n", exit.Code(err), err)
	}

	p := s.Policy
	var b strings.Builder
	fmt.Fprintf(&b, "member %q at %v, clients at %v, data %q, WAL %q, size %d, unit %q\n", p.Name, p.PeerURLs, s.OwnClientURLs, p.DataDir, p.WALDir, p.Size, p.Unit)
	foundsBy := s.Sources.Bootstrap.Flag
	if list := s.Sources.InitialList; list != nil {
		foundsBy = list.Look(context.Background()).Name()
	}
	fmt.Fprintf(&b, "founds by %q, %d hints, endpoints %v, etcd %q, thorough %t\n", foundsBy, len(s.Sources.Hints), s.Endpoints, s.Etcd.Binary, s.WaitsForAllAddresses)
	fmt.Fprintf(&b, "client %v, peer %v, checked %v, other CAs %v, signs in memory %t %t\n", s.Client, s.Peer, s.OwnCerts, s.OwnCAFiles, s.ClientTLS != nil, s.PeerTLS != nil)
	if s.Dialer != nil && !s.Dialer.Unsigned {
		fmt.Fprintf(&b, "etcd dials with %v\n", s.Dialer.TLSFiles)
	}

	if s.Certs != nil {
		fmt.Fprintf(&b, "certificates in %s for %s, from before the secret %v\n", s.Certs.Dir, s.Certs.Names[0], s.Certs.LegacySettings)
	}

	if s.SecretMode == settings.SecretSigns {
		fmt.Fprintf(&b, "only signs, with %d secrets, and keeps its records in %q\n", len(s.CAs), s.MemberDir())
	}

	for _, d := range s.Derived {
		fmt.Fprintf(&b, "  %s=%s\n", d.Flag, d.Value)
	}

	return b.String()
}
