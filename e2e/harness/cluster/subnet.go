package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
)

const (
	clientPort = 2379
	peerPort   = 2380
)

// subnet is a 127.a.b.0/24 for one Lab. It keeps its last address bound, as a lock
// against other Labs in any process.
type subnet struct {
	a, b int
	lock net.Listener
	// inner turns the subnet into 10.a.b.0/24, which exists only in the namespaces of a Net.
	inner bool
}

func newSubnet() (*subnet, error) {
	for range 100 {
		// Avoid 127.0.x.x, because other programs use it.
		s := &subnet{a: 1 + rand.IntN(254), b: rand.IntN(256)}
		lock, err := net.Listen("tcp", fmt.Sprintf("%s:%d", s.addr(254), peerPort))
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("find free loopback addresses: %w", err)
		}
		s.lock = lock
		return s, nil
	}

	return nil, fmt.Errorf("find free loopback addresses: port %d is in use everywhere", peerPort)
}

func (s *subnet) addr(host int) string {
	return s.prefix() + strconv.Itoa(host)
}

func (s *subnet) prefix() string {
	if s.inner {
		return fmt.Sprintf("10.%d.%d.", s.a, s.b)
	}
	return fmt.Sprintf("127.%d.%d.", s.a, s.b)
}

// claim checks that the standard ports of an address can be bound, and returns the
// address.
func (s *subnet) claim(host int) (string, error) {
	if host > 253 {
		return "", errors.New("claim address: all addresses are in use")
	}

	addr := s.addr(host)
	if s.inner {
		return addr, nil
	}

	for _, port := range []int{clientPort, peerPort} {
		l, err := net.Listen("tcp", fmt.Sprintf("%s:%d", addr, port))
		if err != nil {
			return "", fmt.Errorf("claim address: %w", err)
		}
		l.Close()
	}

	return addr, nil
}

func (s *subnet) release() { s.lock.Close() }
