package security

import (
	"bytes"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSlowLogin shows that a login that takes longer than a member may take to answer is not mistaken for a lost quorum.
func TestSlowLogin(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			proxy := &loginDelayer{backend: h.Addr + ":12379"}
			proxy.listen(t, strings.TrimPrefix(h.ClientURL(), "http://"))
			h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h), "--listen-client-urls=http://"+proxy.backend)...)
			s.Lab.WaitHealthy(1, h)
			h.EnableAuth()
			proxy.isSlow.Store(true)

			run := func(as cluster.User, command ...string) cluster.Result {
				return s.Lab.Elastic(slices.Concat(command, h.IdentityFlags(), scenario.LoginFlags(t, as), []string{"--endpoints=" + h.ClientURL()})...)
			}

			wrong := cluster.User{Name: "root", Password: cluster.Root.Password + "?"}
			s.WantTexts(run(wrong, "hold"), 78, "its password is wrong")
			s.WantTexts(run(cluster.Root, "metrics"), 0, "healthy_voters 1")
			s.WantTexts(run(cluster.Root, "snapshot", "save", "--dir="+t.TempDir()), 0)
		})
	}
}

// loginDelayer is a TCP proxy that delays root's password, as a high --bcrypt-cost does, but without using the CPU.
type loginDelayer struct {
	backend string
	isSlow  atomic.Bool
}

func (d *loginDelayer) listen(t *testing.T, address string) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			go d.forward(client)
		}
	}()
}

func (d *loginDelayer) forward(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", d.backend)
	if err != nil {
		return
	}

	go func() {
		defer server.Close()
		_, _ = io.Copy(server, io.TeeReader(client, d))
	}()
	_, _ = io.Copy(client, server)
}

// Write gets a client's bytes before etcd does.
func (d *loginDelayer) Write(p []byte) (int, error) {
	if d.isSlow.Load() && bytes.Contains(p, []byte(cluster.Root.Password)) {
		time.Sleep(3 * time.Second)
	}
	return len(p), nil
}
