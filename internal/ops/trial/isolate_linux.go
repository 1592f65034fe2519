package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
)

// isolate mounts workDir, and adds addresses to the loopback interface. It first makes sure that this process has its own
// namespaces, because systemd starts a unit without them if it may not create any.
func isolate(addresses []netip.Addr) error {
	if !hasOwnNamespaces("/proc") {
		return errors.New("systemd cannot create namespaces on this host")
	}

	// etcd preallocates 128 MB for its write-ahead log. ramfs cannot do that, so the files stay sparse, and take neither
	// that much memory nor any space on a disk.
	if err := syscall.Mount("ramfs", workDir, "ramfs", syscall.MS_NOSUID|syscall.MS_NODEV, "mode=0700"); err != nil {
		return fmt.Errorf("mount a ramfs: %w", err)
	}

	for _, ip := range addresses {
		if ip.IsLoopback() || ip.IsUnspecified() {
			continue
		}
		if err := addToLoopback(ip); err != nil && !errors.Is(err, syscall.EEXIST) {
			return fmt.Errorf("add %s to a private network: %w", ip, err)
		}
	}
	return nil
}

func hasOwnNamespaces(proc string) bool {
	for _, kind := range []string{"mnt", "net"} {
		own, ownErr := os.Readlink(proc + "/self/ns/" + kind)
		hosts, hostErr := os.Readlink(proc + "/1/ns/" + kind)
		if errors.Join(ownErr, hostErr) != nil || own == hosts {
			return false
		}
	}
	return true
}

// addToLoopback does what "ip address add IP dev lo" does: see rtnetlink(7).
func addToLoopback(ip netip.Addr) error {
	const loopbackIndex = 1
	var request struct {
		Header    syscall.NlMsghdr
		Address   syscall.IfAddrmsg
		Attribute syscall.RtAttr
	}
	request.Header = syscall.NlMsghdr{
		Len: uint32(binary.Size(request) + ip.BitLen()/8), Type: syscall.RTM_NEWADDR, Flags: syscall.NLM_F_REQUEST | syscall.NLM_F_CREATE | syscall.NLM_F_ACK,
	}
	request.Address = syscall.IfAddrmsg{Family: syscall.AF_INET, Prefixlen: uint8(ip.BitLen()), Flags: syscall.IFA_F_NODAD, Index: loopbackIndex}
	if ip.Is6() {
		request.Address.Family = syscall.AF_INET6
	}
	request.Attribute = syscall.RtAttr{Len: uint16(syscall.SizeofRtAttr + ip.BitLen()/8), Type: syscall.IFA_LOCAL}
	message, _ := binary.Append(nil, binary.NativeEndian, request) // all fields have a fixed size

	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW, syscall.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	if _, err := syscall.Write(fd, append(message, ip.AsSlice()...)); err != nil {
		return err
	}
	reply := make([]byte, 256)
	if _, err := syscall.Read(fd, reply); err != nil {
		return err
	}
	if code := int32(binary.NativeEndian.Uint32(reply[syscall.SizeofNlMsghdr:])); code != 0 {
		return syscall.Errno(-code)
	}
	return nil
}

func (p plan) credentials() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(p.User.UID), Gid: uint32(p.User.GID)}}
	for _, gid := range p.User.Groups {
		attr.Credential.Groups = append(attr.Credential.Groups, uint32(gid))
	}
	for capability := range uintptr(64) {
		if p.Capabilities&(1<<capability) != 0 {
			attr.AmbientCaps = append(attr.AmbientCaps, capability)
		}
	}
	return attr
}
