package netns

import (
	"fmt"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// Docker returns the commands of ip(8) that give a host Docker's bridge, whose address is the same
// on all hosts.
func Docker() []string {
	return []string{"link add docker0 up type bridge", "addr add 172.17.0.1/16 dev docker0"}
}

// DebianHosts returns the /etc/hosts for one of several numbered hosts with a common prefix of names and
// addresses. The host's own name resolves to 127.0.1.1, as it does after an installation of Debian.
func DebianHosts(name, subnet string, own int) string {
	var text strings.Builder
	fmt.Fprintf(&text, "127.0.0.1 localhost\n127.0.1.1 %s%d\n::1 localhost ip6-localhost ip6-loopback\n", name, own)
	for i := 1; i <= 30; i++ {
		if i != own {
			fmt.Fprintf(&text, "%s%d %s%[2]d\n", subnet, i, name)
		}
	}
	return text.String()
}

// Clutter gives the host a docker0, and an eth1 with this address. The address
// of the port must not be a loopback address.
func (p *Port) Clutter(second string) error {
	return p.ip(append(Docker(),
		"link add eth1 up type veth peer name cable",
		"link set cable up",
		"addr add "+second+" dev eth1")...)
}

// Name gives the processes of the host a host name, and the file hosts as their /etc/hosts.
func (p *Port) Name(name, hosts string) error {
	target, err := filepath.EvalSymlinks("/etc/hosts")
	if err != nil {
		return fmt.Errorf("name a host: %w", err)
	}

	return p.Do(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNS | unix.CLONE_NEWUTS); err != nil {
			return fmt.Errorf("create namespaces for %s: %w", name, err)
		}
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			return fmt.Errorf("make the mounts of %s private: %w", name, err)
		}
		if err := unix.Mount(hosts, target, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("replace /etc/hosts of %s: %w", name, err)
		}
		return unix.Sethostname([]byte(name))
	})
}

// AddAddress adds an address, with the length of its prefix, to the card in the switch.
func (p *Port) AddAddress(prefix string) error {
	return p.ip("addr replace " + prefix + " dev " + device)
}

// DropAddress removes an address from the port's network card, if the card has it.
func (p *Port) DropAddress(addr string) error {
	return p.ip("addr flush dev " + device + " to " + addr)
}
