package cluster

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

// Net is a Lab in which each host has its own network namespace, with the same loopback address as in any
// Lab. A switch between the hosts can partition them, and drop and delay packets. The test and the discovery
// service use the port Observer, which the faults do not affect.
type Net struct {
	*Lab
	*netns.Switch
	Observer *netns.Port

	ports     map[string]*netns.Port // by host name
	wanted    chan portRequest
	listeners []net.Listener
}

type portRequest struct {
	name string
	port chan *netns.Port
	err  chan error
}

// NewNet creates a Net. Call netns.Need first. The discovery service must be the first
// process in it.
func NewNet(t T) *Net {
	t.Helper()
	return newNet(t, false)
}

func newNet(t T, untidy bool) *Net {
	t.Helper()
	n := &Net{Lab: &Lab{}, Switch: netns.NewSwitch(), ports: map[string]*netns.Port{}, wanted: make(chan portRequest)}
	t.Cleanup(n.closeNet) // runs after the cleanup of the Lab, when all processes have exited
	n.Lab = New(t)
	n.Lab.launcher.close()
	n.Lab.launcher = &launcher{starts: make(chan launch)}
	n.subnet.inner = untidy
	var err error
	if n.Observer, err = n.plug(n.subnet.addr(1), discoveryPort); err != nil {
		t.Fatalf("create a network: %v", err)
	}

	if untidy {
		n.gateway, n.addresses = n.Observer, 1 // there is no discovery service that would take the first address
	}

	go n.launch(n.Lab.launcher.starts)
	return n
}

// closeNet closes the network.
func (n *Net) closeNet() {
	for _, l := range n.listeners {
		l.Close()
	}
	n.Switch.Close()
}

// Port returns the host's port in the network.
func (n *Net) Port(h *Host) *netns.Port {
	n.t.Helper()
	r := portRequest{h.Name, make(chan *netns.Port, 1), make(chan error, 1)}
	n.wanted <- r
	if err := <-r.err; err != nil {
		n.t.Fatalf("connect %s: %v", h.Name, err)
	}
	return <-r.port
}

// launch is the only goroutine that uses the ports, so they need no lock. The working
// directory of a process determines its port.
func (n *Net) launch(starts chan launch) {
	for {
		select {
		case s, more := <-starts:
			if !more {
				return
			}
			s.err <- n.start(s)
		case r := <-n.wanted:
			port, err := n.port(r.name)
			r.port <- port
			r.err <- err
		}
	}
}

func (n *Net) start(s launch) error {
	port, err := n.port(filepath.Base(s.cmd.Dir))
	if err != nil {
		return err
	}
	return port.Do(func() error { return startIsolated(s.cmd) })
}

// port returns the port of a host, and connects the host on first use.
func (n *Net) port(name string) (*netns.Port, error) {
	number, isHost := strings.CutPrefix(name, hostPrefix)
	if !isHost {
		return n.Observer, nil
	}

	if port := n.ports[name]; port != nil {
		return port, nil
	}

	var host int
	if _, err := fmt.Sscan(number, &host); err != nil {
		return nil, fmt.Errorf("find the address of %s: %w", name, err)
	}

	port, err := n.plug(n.subnet.addr(host), fmt.Sprint(clientPort), fmt.Sprint(peerPort))
	n.ports[name] = port
	if err == nil && n.Untidy() {
		err = n.clutter(port, name, host)
	}

	return port, err
}

// plug creates a port. It also makes the TCP ports of the address available to this
// process, outside of the namespace.
func (n *Net) plug(addr string, tcp ...string) (*netns.Port, error) {
	port, err := n.Plug(addr)
	if err != nil {
		return nil, err
	}

	if n.Observer == nil {
		n.Observer = port
	}

	if n.Untidy() {
		return port, nil
	}

	for _, p := range tcp {
		l, err := net.Listen("tcp", net.JoinHostPort(addr, p))
		if err != nil {
			return nil, fmt.Errorf("connect %s to the test: %w", addr, err)
		}
		n.listeners = append(n.listeners, l)
		go n.Observer.Forward(l)
	}

	return port, nil
}
