//go:build !linux

package address

import (
	"net"
	"net/netip"
)

// readLocals returns the addresses without their flags, which package net does not report.
func readLocals() (all []Local, err error) {
	interfaces, err := net.Interfaces()
	for _, in := range interfaces {
		addrs, _ := in.Addrs() // an interface may disappear in the meantime
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, Local{Interface: in.Name, Prefix: p})
			}
		}
	}
	return all, err
}
