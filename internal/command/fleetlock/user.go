package fleetlock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
)

// isServiceUser reports whether a user ID belongs to a service such as Zincati. systemd reserves
// the IDs up to 999 for system users, and 61184 to 65519 for DynamicUser= (see its UIDS-GIDS.md).
func isServiceUser(user uint64) bool {
	isSystem := user <= 999
	isDynamic := 61184 <= user && user <= 65519
	return isSystem || isDynamic
}

// onlyServices refuses requests from people who are logged in to this host, and from their
// programs, because one client can keep all other hosts from rebooting.
func onlyServices(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, err := userOfClient(r)
		switch {
		case err != nil:
			refuse(w, http.StatusForbidden, "unknown-user", err.Error())
		case !isServiceUser(user):
			refuse(w, http.StatusForbidden, "not-a-service", fmt.Sprintf("user %d is not allowed to use this lock: only root and system service users are", user))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// userOfClient returns the ID of the user who owns the client's end of a local connection. It
// searches both tables of the kernel, because an IPv6 socket can connect to an IPv4 address.
func userOfClient(r *http.Request) (uint64, error) {
	server, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	client, err := net.ResolveTCPAddr("tcp", r.RemoteAddr)
	if err != nil || server == nil {
		return 0, errors.New("the connection has no addresses")
	}

	for _, file := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // without IPv6
			return 0, fmt.Errorf("read the connections of this host: %w", err)
		}
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 7 && isAddress(f[1], client) && isAddress(f[2], server) && f[3] == established {
				return strconv.ParseUint(f[7], 10, 32)
			}
		}
	}

	return 0, errors.New("no process on this host owns the other end of the connection")
}

// established is the state of an open connection in /proc/net/tcp. Sockets in other states must be ignored, because
// the kernel lists a closed socket as owned by root.
const established = "01"

// isAddress reports whether an address in /proc/net/tcp, such as 0100007F:1F98, equals addr. The
// kernel prints each group of four bytes as a number in the machine's byte order (proc(5)).
func isAddress(shown string, addr *net.TCPAddr) bool {
	ip := addr.IP.To16()
	if len(shown) == len("0100007F:1F98") {
		ip = addr.IP.To4()
	}
	var text strings.Builder
	for ; len(ip) > 0; ip = ip[4:] {
		fmt.Fprintf(&text, "%08X", binary.NativeEndian.Uint32(ip))
	}
	return shown == fmt.Sprintf("%s:%04X", text.String(), addr.Port)
}
