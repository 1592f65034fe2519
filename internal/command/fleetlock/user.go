package fleetlock

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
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

	// Sockets in other states must be ignored, because the kernel lists a closed socket as owned by root.
	local, remote := plainAddress(client), plainAddress(server)
	sockets, err := proc.Sockets(func(s proc.Socket) bool {
		return s.State == proc.Established && s.Local == local && s.Remote == remote
	})
	switch {
	case err != nil:
		return 0, fmt.Errorf("read the connections of this host: %w", err)
	case len(sockets) == 0:
		return 0, errors.New("no process on this host owns the other end of the connection")
	}
	return sockets[0].UID, nil
}

// plainAddress returns an address in the form of proc.Socket.
func plainAddress(a *net.TCPAddr) netip.AddrPort {
	return netip.AddrPortFrom(a.AddrPort().Addr().Unmap().WithZone(""), uint16(a.Port))
}
