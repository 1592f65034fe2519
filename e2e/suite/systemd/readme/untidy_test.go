package readme

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/namespace"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/history"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// holdAtOnce runs hold on all hosts at once. Exactly one may get the restart lock, and that one restarts its etcd.
func holdAtOnce(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	s.Helper()
	var holders []*machine.Machine
	hosts[0].WaitFor("a host to get the restart lock", "etcd.service", func() error { // on a busy machine, all may time out
		errs := make([]error, len(hosts))
		var typing sync.WaitGroup
		for i, m := range hosts {
			typing.Go(func() { _, errs[i] = m.Try("elastic-etcd", "hold", "--timeout=5s") })
		}

		typing.Wait()
		for i, err := range errs {
			if exit, ended := errors.AsType[*exec.ExitError](err); err == nil {
				holders = append(holders, hosts[i])
			} else if !ended || exit.ExitCode() != 75 {
				s.Fatal(err)
			}
		}

		if len(holders) == 0 {
			return errors.Join(errs...)
		}

		return nil
	})

	if len(holders) != 1 {
		s.Fatalf("%d hosts may stop at once", len(holders))
	}

	s.Shell(holders[0], "systemctl restart etcd", "0")
	s.WantVoters(hosts...)
}

// cutPower turns all hosts off and on. They get their addresses only after the start of etcd has begun, so at first
// elastic-etcd sees only docker0 and eth1. It waits for the address for --dead-after, so the test restores the README's
// default of a minute for this step.
func cutPower(s *systemd.ReadmeFleet, hosts []*machine.Machine) {
	s.Helper()
	for _, m := range hosts {
		m.Shell("sed -i '/DEAD_AFTER/s/^/#/' " + systemd.ConfigFile)
	}

	for _, m := range hosts {
		m.PowerOff()
	}

	for _, m := range hosts {
		m.PowerOn()
	}

	for _, m := range hosts {
		s.WaitStatusText(m, "does not have the address "+m.Addr)
		s.WantNoEtcd(m)
	}

	for _, m := range hosts {
		m.Lease()
	}

	s.WantVoters(hosts...)
	for _, m := range hosts {
		m.Shell("sed -i '/DEAD_AFTER/s/^#//' " + systemd.ConfigFile)
	}
}

// startClient reads and writes as an application with its own user, through the first few machines.
func startClient(s *systemd.ReadmeFleet, on *machine.Machine, machines int) *history.Client {
	s.Helper()
	var app scenario.Application
	if err := json.Unmarshal([]byte(on.Shell("cd /root; elastic-etcd client add app --prefix /app/ --out app --ignore-defects -o json 2>/dev/null")), &app); err != nil {
		s.Fatal(err)
	}

	loadAppTLS(s, on)
	config := clientv3.Config{
		Username: app.Name, Password: strings.TrimSpace(on.Run("cat", app.PasswordFile)),
		DialTimeout: 3 * time.Second, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(s.Dial)},
	}
	s.Listen(systemd.PackageSiteAddr, 80) // for an address in the network
	var turn atomic.Int64
	client := history.Start(func() (history.Store, error) {
		config := config
		config.TLS = s.AppTLS.Load()
		config.Endpoints = []string{fmt.Sprintf("https://10.99.0.%d:2379", 1+turn.Add(1)%int64(machines))}
		c, err := clientv3.New(config)
		if err != nil {
			return nil, err
		}
		c.KV = namespace.NewKV(c.KV, "/app/")
		return cluster.StoreOf(c), nil
	})

	s.Cleanup(client.Stop)
	return client
}

// loadAppTLS reads the files of startClient's application.
func loadAppTLS(s *systemd.ReadmeFleet, on *machine.Machine) {
	s.Helper()
	file := func(name string) []byte { return []byte(on.Run("cat", "/root/app/"+name)) }
	pair, err := tls.X509KeyPair(file("client.pem"), file("client-key.pem"))
	if err != nil {
		s.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(file("ca.pem"))
	s.AppTLS.Store(config)
}

// wantServed waits until the client has got more answers.
func wantServed(s *systemd.ReadmeFleet, client *history.Client, m *machine.Machine) {
	s.Helper()
	before, _ := client.Counts()
	m.WaitFor("answers for the client", "etcd.service", func() error {
		if now, _ := client.Counts(); now < before+scenario.MinOperations {
			return fmt.Errorf("%d so far", now-before)
		}
		return nil
	})
}

// known returns the member name of a host: its host name for an initial member, and its address for one that joined
// later.
func known(s *systemd.ReadmeFleet, m *machine.Machine) string {
	if slices.Contains(strings.FieldsFunc(s.Setup, func(r rune) bool { return r == ',' || r == ' ' }), m.Name) {
		return m.Name
	}
	return m.Addr
}
