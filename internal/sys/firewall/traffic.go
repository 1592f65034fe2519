package firewall

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// resolveTimeout bounds all lookups of names together. A name without an answer is left out.
const resolveTimeout = 2 * time.Second

// TrafficOf returns the traffic of an etcd from the URLs at which it listens, its own peer URLs, and
// those of the members.
func TrafficOf(ctx context.Context, listens, own, members []string) Traffic {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	t := Traffic{Ports: PortsOf(listens)}
	devices := localAddresses()
	for _, addr := range resolve(ctx, own) {
		if device, isLocal := devices[addr]; isLocal {
			t.Address = addr
			t.Interface = device
			break
		}
	}

	t.Peers = slices.DeleteFunc(resolve(ctx, members), func(addr netip.Addr) bool { return devices[addr] != "" })
	return t
}

// PortsOf returns the TCP ports of URLs, sorted. It leaves out those that only this host can reach.
func PortsOf(urls []string) (ports []int) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil || !slices.Contains([]string{"http", "https"}, u.Scheme) {
			continue
		}
		addr, _ := netip.ParseAddr(u.Hostname())
		port, err := strconv.Atoi(u.Port())
		if err == nil && !addr.IsLoopback() && u.Hostname() != "localhost" {
			ports = appendNew(ports, port)
		}
	}

	slices.Sort(ports)
	return ports
}

func resolve(ctx context.Context, urls []string) (all []netip.Addr) {
	for _, text := range urls {
		u, err := url.Parse(text)
		if err != nil {
			continue
		}
		addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
		for _, addr := range addrs {
			if !addr.IsLoopback() {
				all = appendNew(all, addr.Unmap().WithZone(""))
			}
		}
	}

	return all
}

// localAddresses returns the interface of each address of this host.
func localAddresses() map[netip.Addr]string {
	devices := map[netip.Addr]string{}
	interfaces, _ := net.Interfaces()
	for _, device := range interfaces {
		addrs, _ := device.Addrs()
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil {
				devices[prefix.Addr()] = device.Name
			}
		}
	}
	return devices
}
