package address

import (
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// readLocals asks the kernel by netlink, because package net drops the flags of an address.
func readLocals() (all []Local, err error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}

	dump, err := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	if err != nil {
		return nil, err
	}

	messages, err := syscall.ParseNetlinkMessage(dump)
	if err != nil {
		return nil, err
	}

	for _, in := range interfaces {
		for _, m := range messages {
			if l, found := localOf(in, m); found {
				all = append(all, l)
			}
		}
	}

	return all, nil
}

// localOf reads a message with an address of the interface. It begins with struct ifaddrmsg.
func localOf(in net.Interface, m syscall.NetlinkMessage) (l Local, found bool) {
	if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg || int(binary.NativeEndian.Uint32(m.Data[4:])) != in.Index {
		return l, false
	}

	attributes, _ := syscall.ParseNetlinkRouteAttr(&m) // without them there is no address
	values := map[uint16][]byte{}
	for _, a := range attributes {
		values[a.Attr.Type] = a.Value
	}

	ip, found := netip.AddrFromSlice(values[syscall.IFA_LOCAL])
	if !found { // beside IFA_LOCAL, IFA_ADDRESS is the other end of a tunnel
		ip, found = netip.AddrFromSlice(values[syscall.IFA_ADDRESS])
	}

	l = Local{Interface: in.Name, Prefix: netip.PrefixFrom(ip, int(m.Data[1])), Flags: flagsOf(m.Data[2], ip)}
	if strings.Contains(string(values[syscall.IFA_LABEL]), ":") {
		l.Flags |= Alias
	}

	if in.Flags&net.FlagPointToPoint != 0 {
		l.Flags |= Tunnel
	}

	return l, found
}

func flagsOf(kernel uint8, ip netip.Addr) (f Flags) {
	has := func(flag uint8) bool { return kernel&flag != 0 }
	switch { // the two share a bit
	case ip.Is4() && has(syscall.IFA_F_SECONDARY):
		f |= Alias
	case has(syscall.IFA_F_TEMPORARY):
		f |= Temporary
	}

	if has(syscall.IFA_F_DEPRECATED) {
		f |= Deprecated
	}

	if has(syscall.IFA_F_TENTATIVE | syscall.IFA_F_DADFAILED) {
		f |= Tentative
	}

	if !has(syscall.IFA_F_PERMANENT) {
		f |= Leased
	}

	return f
}
