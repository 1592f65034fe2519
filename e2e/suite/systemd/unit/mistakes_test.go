package unit

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// mistake is what an operator does wrong, and the words that say what to do about it.
type mistake struct {
	name   string
	config []string // appended to a good configuration, so these values take precedence
	before string   // a script that runs before the start
	after  string   // one that undoes it
	final  bool     // no retry helps, so the unit fails
	says   []string
}

// mistakeSite is one machine. It has a host that is configured wrongly again and again,
// the discovery service, and two other etcds, each a cluster of its own.
type mistakeSite struct {
	*systemd.Fleet
	host  *machine.Machine
	fresh string // token that no host has used
	used  string // token of the etcd at port 3379, whose cluster is full
}

// TestSystemdMistakes makes common mistakes on one machine. For each, the terminal,
// systemctl status and the journal must say what to do.
func TestSystemdMistakes(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	s := &mistakeSite{Fleet: f, host: f.Discovery, fresh: f.NewToken(3), used: f.NewToken(1)}
	s.startMembers()
	for _, m := range s.mistakes() {
		s.make(m)
	}
}

func (s *mistakeSite) mistakes() []mistake {
	source := func(url string) []string { return []string{"ELASTIC_ETCD_DISCOVERY=", "ELASTIC_ETCD_ENDPOINTS=" + url} }
	member := source("http://" + s.host.Addr + ":3379")
	room := slices.Concat(member, []string{"ELASTIC_ETCD_CLUSTER_SIZE=3"})
	const dropIn = "/etc/systemd/system/etcd.service.d/50-mistake.conf"
	return []mistake{
		{
			name: "typo in a variable", final: true,
			config: []string{"ELASTIC_ETCD_DISCOVERY=", "ELASTIC_ETCD_DICOVERY=" + s.fresh},
			says:   []string{"did you mean ELASTIC_ETCD_DISCOVERY?"},
		},
		{
			name: "typo in a variable of etcd", final: true,
			config: room,
			before: "sed -i s/^ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS/ETCD_INITIAL_ADVERTISE_PEER_URL/ " + systemd.ConfigFile,
			says:   []string{"did you mean ETCD_INITIAL_ADVERTISE_PEER_URLS?", "advertise-loopback"},
		},
		{
			name: "no source", final: true,
			config: []string{"ELASTIC_ETCD_DISCOVERY="},
			says:   []string{"not-configured", "pass --discovery=URL"},
		},
		{
			name: "no name", final: true,
			before: "mkdir -p $(dirname " + dropIn + "); printf '[Service]\\nEnvironment=\\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\\n' >" + dropIn,
			after:  "rm " + dropIn,
			says:   []string{"--name"},
		},
		{
			name: "wrong token", final: true,
			config: []string{"ELASTIC_ETCD_DISCOVERY=" + s.fresh[:len(s.fresh)-4] + "0000"},
			says:   []string{"discovery-token-unknown", "elastic-etcd discovery new"},
		},
		{
			name:   "token of a full cluster",
			config: []string{"ELASTIC_ETCD_DISCOVERY=" + s.used},
			says:   []string{"full", "--cluster-size"},
		},
		{
			name:   "full cluster",
			config: slices.Concat(member, []string{"ELASTIC_ETCD_CLUSTER_SIZE=1"}),
			says:   []string{"full", "elastic-etcd.conf: ELASTIC_ETCD_CLUSTER_SIZE"},
		},
		{
			name: "no peer URL", final: true,
			config: slices.Concat(room, []string{"ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://localhost:2380"}),
			says:   []string{"advertise-loopback", "--initial-advertise-peer-urls"},
		},
		{
			name: "etcd too new", final: true,
			config: slices.Concat(room, []string{"ELASTIC_ETCD_ETCD_VERSION=3.9.0"}),
			says:   []string{"version-skew", "install etcd 3.6 or 3.7"},
		},
		{
			name:   "discovery service down",
			config: []string{"ELASTIC_ETCD_DISCOVERY=" + strings.Replace(s.fresh, ":8087", ":8088", 1)},
			says:   []string{"discovery-unreachable", "check the --discovery flags"},
		},
		{
			name:   "certificate of tomorrow", // or a clock that is late
			config: append(source("https://"+s.host.Addr+":5379"), "ELASTIC_ETCD_CACERT=/etc/ca.pem"),
			says:   []string{"tls-failed", "correct the clock"},
		},
		{
			name:   "firewall",
			config: source("http://10.99.0.77:2379"),
			before: "ip neigh replace 10.99.0.77 lladdr 02:00:00:00:00:77 dev eth0 nud permanent",
			says:   []string{"unreachable", "check the addresses"},
		},
		{
			name: "data of a package", final: true,
			before: "systemd-run -q --unit=package -p Type=notify etcd --data-dir=/var/lib/etcd/default; systemctl stop package; chown -R nobody /var/lib/etcd",
			says:   []string{"data-packaged", "mv "},
		},
		{
			name:   "disk full",
			config: room,
			before: "mkdir -p /var/lib/etcd; mount -t tmpfs -o size=1m full /var/lib/etcd; cat /dev/zero >/var/lib/etcd/full 2>/dev/null || true",
			after:  "umount -l /var/lib/etcd",
			says:   []string{"data-no-space", "free disk space"},
		},
		{
			name: "file of an editor of Windows", final: true,
			before: `sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' ` + systemd.ConfigFile,
			says:   []string{systemd.ConfigFile + ":1", "save it as UTF-8 without BOM"},
		},
		{
			name:   "no quorum", // the last one: the cluster of one gets a second member that never starts
			config: member,
			before: `bash -ec 'exec 3<>/dev/tcp/` + s.host.Addr + `/3379; b="{\"peerURLs\":[\"http://10.99.0.77:2380\"]}"; printf "POST /v3/cluster/member/add HTTP/1.0\r\nContent-Length: ${#b}\r\n\r\n$b" >&3; grep -q " 200 OK" <&3'`,
			says:   []string{"no-quorum", "start its other members"},
		},
	}
}

// startMembers starts an etcd through elastic-etcd, and one whose certificate is not valid
// yet.
func (s *mistakeSite) startMembers() {
	lab := cluster.New(s.T)
	lab.Secure()
	certs := lab.DatedCerts("tomorrow", time.Now().Add(24*time.Hour), time.Now().Add(48*time.Hour), s.host.Addr)
	for name, path := range map[string]string{"ca.pem": certs.CA, "cert.pem": certs.Cert, "key.pem": certs.Key} {
		b, err := os.ReadFile(path)
		if err != nil {
			s.Fatal(err)
		}
		systemd.PutFile(s.host, "/etc/"+name, string(b))
	}

	peer := "http://" + s.host.Addr
	systemd.PutFile(s.host, "/root/used", `#!/bin/sh
flags=$(elastic-etcd -o flags -name=m33 -data-dir=/var/lib/m33 -discovery=`+s.used+` -initial-advertise-peer-urls=`+peer+`:3380) || exit
exec etcd $flags --listen-client-urls=`+peer+`:3379 --advertise-client-urls=`+peer+`:3379 --listen-peer-urls=`+peer+`:3380
`)
	s.host.Run("systemd-run", "-q", "--unit=used", "-p", "Type=notify", "-p", "NotifyAccess=all", "sh", "/root/used")
	client := "https://" + s.host.Addr + ":5379"
	s.host.Run("systemd-run", "-q", "etcd", "--name=m53", "--data-dir=/var/lib/m53", "--cert-file=/etc/cert.pem", "--key-file=/etc/key.pem",
		"--listen-client-urls="+client, "--advertise-client-urls="+client,
		"--listen-peer-urls="+peer+":5380", "--initial-advertise-peer-urls="+peer+":5380", "--initial-cluster=m53="+peer+":5380")
}

// make makes a mistake, and checks the message on a terminal, in the journal and in systemctl status.
func (s *mistakeSite) make(m mistake) {
	s.Helper()
	good := []string{
		"ELASTIC_ETCD_DISCOVERY=" + s.fresh,
		"ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + s.host.Addr + ":2380",
		"ELASTIC_ETCD_TIMEOUT=4s",
		"ELASTIC_ETCD_DEAD_AFTER=1s",
	}
	systemd.PutFile(s.host, systemd.ConfigFile, strings.Join(append(good, m.config...), "\n")+"\n")
	_, cursor, _ := strings.Cut(s.host.Run("journalctl", "-q", "-n", "1", "--show-cursor"), "-- cursor: ")
	s.host.Shell(m.before + "\nsystemctl daemon-reload; systemctl start --no-block etcd.service")
	if m.final {
		s.host.WaitFor("etcd to be refused for "+m.name, "etcd.service", func() error { return refused(s.host) })
	}

	s.wantSaid(m, "a terminal", "elastic-etcd plan 2>&1")
	s.wantSaid(m, "the journal", "journalctl --no-pager -o cat -u etcd.service --after-cursor='"+strings.TrimSpace(cursor)+"'")
	s.wantSaid(m, "systemctl status", "systemctl status --no-pager -l etcd.service")
	if failed := s.host.Run("systemctl", "--failed", "--no-legend", "--plain"); m.final != strings.Contains(failed, "etcd.service") {
		s.Errorf("%s: the failed units are %q", m.name, failed)
	}

	s.host.Shell("systemctl stop etcd.service; rm -rf /var/lib/etcd/*\n" + m.after)
}

// wantSaid waits until the output of a command has the words.
func (s *mistakeSite) wantSaid(m mistake, place, look string) {
	s.Helper()
	var said string
	s.host.WaitFor(fmt.Sprintf("%s to say what to do about %s", place, m.name), "etcd.service", func() error {
		said, _ = s.host.Try("sh", "-c", look)
		for _, text := range m.says {
			if !strings.Contains(strings.ToLower(said), strings.ToLower(text)) { // plan capitalizes numbered steps
				return errors.New("it does not say " + text + ": " + said)
			}
		}
		return nil
	})
	s.Logf("%s: %s:\n%s", m.name, place, said)
}

// TestSystemdLateMistake makes a mistake in the configuration of a member, and restarts etcd
// without a reload of systemd. apply must not reload it either: etcd would start without its
// settings.
func TestSystemdLateMistake(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1))
		m.Boot()
		systemd.WaitActive(m)
		m.Shell("cp " + systemd.ConfigFile + " /root/good; echo GOMAXPROCS=4 >>" + systemd.ConfigFile)
		for range 2 {
			if _, err := m.Try("systemctl", "restart", "etcd.service"); err == nil {
				f.Fatalf("etcd runs with %q", systemd.Environ(m, "etcd.service"))
			}
			f.WaitStatusText(m, systemd.ConfigFile+":9")
		}

		m.Shell("cp /root/good " + systemd.ConfigFile + "; systemctl daemon-reload")
		f.StartEtcd(m)
		f.WantEnviron(m, "etcd.service", "ETCD_LISTEN_CLIENT_URLS=http://"+m.Addr+":2379")
	})
}
