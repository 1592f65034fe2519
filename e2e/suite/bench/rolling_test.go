package bench

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// BenchmarkRolling compares two ways to restart three idle hosts: restart --all, and systemctl.
func BenchmarkRolling(b *testing.B) {
	hosts := bootThree(b, machine.New(b, "/"))
	compare(b, "`restart --all` of three", "`systemctl restart` on one host after the other",
		func() time.Duration { return restartAll(hosts) }, func() time.Duration { return restartEach(hosts) })
}

// BenchmarkRollingDeadAddress gives each host an address in --hosts at which nothing answers.
func BenchmarkRollingDeadAddress(b *testing.B) {
	hosts := bootThree(b, machine.New(b, "/"))
	dead := hosts[0].Addr[:strings.LastIndex(hosts[0].Addr, ".")] + ".240"
	after := func(edit string) func() time.Duration {
		return func() time.Duration {
			for _, m := range hosts {
				m.Shell("sed -i '/_HOSTS=/" + edit + "' " + systemd.ConfigFile + " && systemctl daemon-reload")
			}
			return restartAll(hosts)
		}
	}

	compare(b, "`restart --all` with a dead address in `--hosts`", "without one", after("s/$/,"+dead+"/"), after("s/,"+dead+"//g"))
}

// BenchmarkRollingPause compares them while a client writes to each member.
func BenchmarkRollingPause(b *testing.B) {
	site := machine.New(b, "/")
	hosts := bootThree(b, site)
	clients := clientOfEach(b, site, hosts)

	var pauses rounds
	for b.Loop() {
		var took time.Duration
		pauses.tool = append(pauses.tool, longestWithoutWrite(b, clients, func() { took = restartAll(hosts) }))
		pauses.bare = append(pauses.bare, longestWithoutWrite(b, clients, func() {
			asLong := time.After(took) // measure for equally long, because the longest pause grows with the time measured
			restartEach(hosts)
			<-asLong
		}))
	}

	pauses.report(b, "no write is acknowledged during `restart --all`", "`systemctl restart` on one host after the other, watched for as long")
}

func restartAll(hosts []*machine.Machine) time.Duration {
	return timed(func() { hosts[0].Run("elastic-etcd", "restart", "--all") })
}

func restartEach(hosts []*machine.Machine) time.Duration {
	defer waitTolerant(hosts[0])
	return timed(func() {
		for _, m := range hosts {
			m.Run("systemctl", "restart", "etcd")
		}
	})
}

// bootThree sets three hosts up, and waits until each timer has run once.
func bootThree(b *testing.B, site *machine.Site) []*machine.Machine {
	return bootThreeWith(b, site, scenario.BenchmarkVersion)
}

func bootThreeWith(b *testing.B, site *machine.Site, version string) []*machine.Machine {
	return bootHosts(b, site, version, 3)
}

func bootHosts(b *testing.B, site *machine.Site, version string, n int) []*machine.Machine {
	hosts, setup := installHosts(b, site, version, n)
	for _, m := range hosts {
		m.Shell(setup + " --no-block")
	}
	for _, m := range hosts {
		waitTolerant(m)
		m.Run("systemctl", "start", "elastic-etcd-maintain.service") // the first run compares the hashes
	}
	return hosts
}

// waitTolerant waits until all three voters are healthy.
func waitTolerant(m *machine.Machine) {
	m.WaitFor("three healthy voters", "etcd.service", func() error {
		_, err := m.Try("elastic-etcd", "status")
		return err
	})
}

// clientOfEach connects to each member with a certificate, which needs no new login after a restart.
func clientOfEach(b *testing.B, site *machine.Site, hosts []*machine.Machine) (clients []*clientv3.Client) {
	on := hosts[0]
	var app scenario.Application
	if err := json.Unmarshal([]byte(on.Shell("cd /root; elastic-etcd client add app --prefix / --no-password --out app -o json 2>/dev/null")), &app); err != nil {
		b.Fatal(err)
	}

	pair, err := tls.X509KeyPair([]byte(on.Run("cat", app.Cert)), []byte(on.Run("cat", app.Key)))
	if err != nil {
		b.Fatal(err)
	}

	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(on.Run("cat", app.CACert)))
	site.Listen(systemd.PackageSiteAddr, 80) // gives this process an address in the hosts' network
	soon := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1, MaxDelay: 50 * time.Millisecond}, MinConnectTimeout: 5 * time.Second}
	for _, m := range hosts {
		c, err := clientv3.New(clientv3.Config{
			Endpoints: []string{"https://" + m.Addr + ":2379"}, TLS: config, Logger: zap.NewNop(),
			DialOptions: []grpc.DialOption{grpc.WithContextDialer(site.Dial), grpc.WithConnectParams(soon)},
		})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = c.Close() })
		clients = append(clients, c)
	}

	return clients
}

// installHosts boots n hosts with a secret, and returns the command that sets each of them up.
func installHosts(b *testing.B, site *machine.Site, version string, n int) (hosts []*machine.Machine, setup string) {
	etcd, err := etcds.Binary(version)
	if err != nil {
		b.Fatal(err)
	}

	elastic := cluster.New(b).Binary()
	var addrs []string
	for range n {
		m := site.Machine()
		m.Copy(elastic, "/usr/bin/elastic-etcd")
		m.Copy(etcd, "/usr/lib/elastic-etcd/etcd/"+etcds.Minor(version)+"/etcd")
		m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
		for _, unit := range []string{"elastic-etcd-maintain.service", "elastic-etcd-maintain.timer", wakeService} {
			m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/")+unit, "/etc/systemd/system/"+unit)
		}
		m.Boot()
		hosts, addrs = append(hosts, m), append(addrs, m.Addr)
	}

	secret := hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range hosts {
		systemd.PutFile(m, "/root/etcd.secret", secret)
	}

	return hosts, "elastic-etcd setup --secret-file=/root/etcd.secret --new --hosts=" + strings.Join(addrs, ",")
}
