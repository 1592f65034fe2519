package confload

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkInitialMembers returns an error if this host might bootstrap with a different list of initial members than the other
// hosts.
func (c completed) checkInitialMembers() error {
	own, ambiguous := c.machine.AmbiguousEntry(c.listed)
	if !ambiguous || c.options.Sources.InitialClusterState != joiner.StateNew {
		return nil
	}
	var named []string
	for _, h := range c.listed {
		place := strings.TrimSuffix(net.JoinHostPort(h.Host, strconv.Itoa(h.Port)), ":"+strconv.Itoa(address.PeerPort))
		named = append(named, h.MemberName()+"="+place)
	}
	return exit.Refused(fmt.Errorf("%s in --hosts resolves to several addresses of this host, %s, so the other initial members might mistake it for several hosts: on all of them, use --hosts=%s, which declares each name to be a single host",
		own.Host, c.machine.Describe(own.Addrs), format.ShellWord(strings.Join(named, ",")))).About("hosts")
}
