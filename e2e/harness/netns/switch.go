package netns

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// Switch connects ports. A Link defines what happens to the frames between two ports.
// There are no links at first.
type Switch struct {
	mu    sync.Mutex
	ports []*Port
	links map[[2]*Port]Link
}

// Link is the quality of a connection in one direction. The zero value is a good
// connection.
type Link struct {
	Loss  float64 // 1 means a partition: frames are dropped, but connections are not refused
	Delay time.Duration
}

// Cut is a link that drops all packets, as in a network partition.
var Cut = Link{Loss: 1}

// Port is the namespace of a host, with its network card in the switch.
type Port struct {
	*Namespace
	Addr string

	tap     *os.File
	mac     net.HardwareAddr
	inspect func(payload []byte) (pass bool) // called while the switch is locked
}

// NewSwitch creates a switch without ports.
func NewSwitch() *Switch { return &Switch{links: map[[2]*Port]Link{}} }

// Plug creates a namespace with this address in a /24. Loopback addresses also work,
// because the loopback device of the namespace has only 127.0.0.1.
func (s *Switch) Plug(addr string) (*Port, error) {
	n, err := newNamespace()
	if err != nil {
		return nil, err
	}

	p := &Port{Namespace: n, Addr: addr}
	if err := p.wire(); err != nil {
		n.close()
		return nil, err
	}

	s.mu.Lock()
	s.ports = append(s.ports, p)
	s.mu.Unlock()
	go s.serve(p)
	return p, nil
}

func (p *Port) wire() (err error) {
	if p.tap, p.mac, err = openTap(p.Namespace); err != nil {
		return err
	}

	for key, value := range map[string]string{
		"ipv4/conf/all/route_localnet": "1", // route 127.0.0.0/8 to the switch
		"ipv6/conf/all/disable_ipv6":   "1",
	} {
		if err := p.sysctl(key, value); err != nil {
			return err
		}
	}

	return p.ip(
		"addr add 127.0.0.1/32 dev lo", // not /8, the default of the kernel
		"link set lo up",
		"addr add "+p.Addr+"/24 dev "+device,
		fmt.Sprintf("link set %s mtu %d up", device, mtu))
}

// Set changes one direction.
func (s *Switch) Set(from, to *Port, l Link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.links[[2]*Port{from, to}] = l
}

// Both changes both directions.
func (s *Switch) Both(a, b *Port, l Link) {
	s.Set(a, b, l)
	s.Set(b, a, l)
}

// Around changes all connections to and from a port, except those with the given ports.
func (s *Switch) Around(p *Port, l Link, except ...*Port) {
	s.Into(p, l, except...)
	s.OutOf(p, l, except...)
}

// Into changes all connections to a port, except those from the given ports.
func (s *Switch) Into(p *Port, l Link, except ...*Port) {
	for _, other := range s.others(p, except) {
		s.Set(other, p, l)
	}
}

// OutOf changes all connections from a port, except those to the given ports.
func (s *Switch) OutOf(p *Port, l Link, except ...*Port) {
	for _, other := range s.others(p, except) {
		s.Set(p, other, l)
	}
}

func (s *Switch) others(p *Port, except []*Port) []*Port {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []*Port
	for _, other := range s.ports {
		if other != p && !slices.Contains(except, other) {
			list = append(list, other)
		}
	}
	return list
}

// Inspect calls f with the TCP payloads that the port sends. Frames for which f returns
// false are dropped. A nil f ends the inspection.
func (s *Switch) Inspect(p *Port, f func(payload []byte) (pass bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.inspect = f
}

// Heal makes all links good again.
func (s *Switch) Heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.links)
}

// Close closes the network. Call it after all processes in it have exited.
func (s *Switch) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ports {
		p.tap.Close()
		p.Namespace.close()
	}
}

// serve forwards the frames of a port until its card is closed.
func (s *Switch) serve(from *Port) {
	buffer := make([]byte, 65536)
	for {
		n, err := from.tap.Read(buffer)
		if err != nil {
			return
		}
		for _, h := range s.route(from, buffer[:n]) {
			h.deliver(buffer[:n])
		}
	}
}

// hop is one delivery of a frame.
type hop struct {
	to    *Port
	delay time.Duration
}

func (s *Switch) route(from *Port, frame []byte) []hop {
	s.mu.Lock()
	defer s.mu.Unlock()
	if data := payload(frame); from.inspect != nil && len(data) > 0 && !from.inspect(data) {
		return nil
	}

	var hops []hop
	for _, to := range s.ports {
		l := s.links[[2]*Port{from, to}]
		if to == from || !to.wants(frame) || l.loses(frame) {
			continue
		}
		hops = append(hops, hop{to, l.Delay})
	}

	return hops
}

// payload returns the TCP payload of a frame.
func payload(frame []byte) []byte {
	const ethernet, tcp = 14, 6
	if len(frame) < 54 || frame[12] != 0x08 || frame[13] != 0 || frame[ethernet+9] != tcp {
		return nil
	}
	packet := frame[ethernet:]
	packet = packet[:min(len(packet), int(packet[2])<<8|int(packet[3]))]
	segment := packet[min(len(packet), int(packet[0]&15)*4):]
	if len(segment) < 20 {
		return nil
	}
	return segment[min(len(segment), int(segment[12]>>4)*4):]
}

// loses decides at random whether the link drops a frame. ARP always passes, because otherwise connections would fail
// early with "no route to host", whereas a partition must look like a firewall that drops packets.
func (l Link) loses(frame []byte) bool {
	arp := frame[12] == 0x08 && frame[13] == 0x06
	return l.Loss > 0 && !arp && rand.Float64() < l.Loss
}

// wants reports whether the frame is for this port or a broadcast.
func (p *Port) wants(frame []byte) bool {
	if len(frame) < 14 { // shorter than an Ethernet header
		return false
	}
	isBroadcastOrMulticast := frame[0]&1 == 1
	return isBroadcastOrMulticast || bytes.Equal(frame[:6], p.mac)
}

// deliver drops the frame if the host is too slow, like a real card.
func (h hop) deliver(frame []byte) {
	if h.delay == 0 {
		_, _ = h.to.tap.Write(frame)
		return
	}
	late := bytes.Clone(frame)
	time.AfterFunc(h.delay, func() { _, _ = h.to.tap.Write(late) })
}
