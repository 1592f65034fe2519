package trial

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// isolate prepares the namespaces of this process, which must be its own. It relies on nothing that systemd was asked to
// do in them, because a drop-in may override that, and some versions go on after a mount was denied.
func isolate(p plan) error {
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("keep its mounts from reaching the host: %w", err)
	}

	for _, path := range p.Protected {
		if err := makeReadOnly(path); err != nil {
			return fmt.Errorf("make %s read-only: %w", path, err)
		}
	}

	// etcd preallocates 128 MB for its write-ahead log. ramfs cannot do that, so the files stay sparse, and take neither
	// that much memory nor any space on a disk. But the AppArmor profile of LXC allows only tmpfs.
	if err := mountFirst(workDir, "ramfs", "tmpfs"); err != nil {
		return fmt.Errorf("mount a file system in memory: %w", err)
	}

	if err := setLoopbackUp(); err != nil {
		return fmt.Errorf("set up a private network: %w", err)
	}

	_ = os.WriteFile(firstPortFile, p.FirstPort, 0) // a container may deny it, and only ports below 1024 need it
	for _, ip := range p.Addresses {
		if ip.IsLoopback() || ip.IsUnspecified() {
			continue
		}
		if err := addToLoopback(ip); err != nil && !errors.Is(err, syscall.EEXIST) {
			return fmt.Errorf("add %s to a private network: %w", ip, err)
		}
	}

	return nil
}

// sharedNamespaces returns the flags of clone(2) for the namespaces that this process may share with the host.
func sharedNamespaces(proc string) (flags uintptr) {
	for kind, flag := range map[string]uintptr{"mnt": syscall.CLONE_NEWNS, "net": syscall.CLONE_NEWNET} {
		own, ownErr := os.Readlink(proc + "/self/ns/" + kind)
		hosts, hostErr := os.Readlink(proc + "/1/ns/" + kind)
		if errors.Join(ownErr, hostErr) != nil || own == hosts {
			flags |= flag
		}
	}
	return flags
}

func inNew(namespaces uintptr) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: namespaces}
}

// makeReadOnly remounts the mount that has a path, or that would have it, unless it is read-only already.
func makeReadOnly(path string) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil && path != "/" {
		return makeReadOnly(filepath.Dir(path))
	}

	var mount unix.Statfs_t
	if err := unix.Statfs(target, &mount); err != nil || mount.Flags&unix.ST_RDONLY != 0 {
		return err
	}

	kept := uintptr(mount.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC) // a container may not clear them
	err = syscall.Mount("", target, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY|kept, "")
	if errors.Is(err, syscall.EINVAL) && target != "/" { // not a mount point
		return makeReadOnly(filepath.Dir(target))
	}

	return err
}

// mountFirst mounts the first type of file system that the host allows.
func mountFirst(dir string, types ...string) (err error) {
	for _, fsType := range types {
		err = syscall.Mount(fsType, dir, fsType, syscall.MS_NOSUID|syscall.MS_NODEV, "mode=0700")
		if err == nil {
			break
		}
	}
	return err
}

// setLoopbackUp does what "ip link set lo up" does: see netdevice(7).
func setLoopbackUp() error {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)

	lo, _ := unix.NewIfreq("lo") // only a long name is an error
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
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
		Len:   uint32(binary.Size(request) + ip.BitLen()/8),
		Type:  syscall.RTM_NEWADDR,
		Flags: syscall.NLM_F_REQUEST | syscall.NLM_F_CREATE | syscall.NLM_F_ACK,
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
