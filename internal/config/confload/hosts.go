package confload

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// hostList is the value of --hosts, with its names resolved at one point in time.
type hostList struct {
	listed   []address.Host
	openList bool // a DNS name stands for a group of hosts, so the number of hosts is not the cluster size
	mayGrow  bool // see address.Machine.MayGrow
}

// listedHosts reads --hosts, and resolves its names.
func (f facts) listedHosts(ctx context.Context) (l hostList, err error) {
	o := f.Options
	if o.Fleet.Hosts == "" {
		return l, nil
	}

	hosts, err := address.ParseHosts(o.Fleet.Hosts)
	if err != nil {
		return l, exit.Usagef("--hosts: %w", err).About("hosts")
	}

	clientPort := o.Sources.ClientPort
	if slices.ContainsFunc(hosts, func(h address.Host) bool { return h.Port == clientPort }) { // probably copied from Patroni's list
		return l, exit.Usagef("--hosts contains the port %d, which is the client port: "+
			"leave it out, or give the peer port (%d by default)", clientPort, address.PeerPort).About("hosts")
	}

	hosts = f.lookUp(ctx, hosts)
	l.listed, l.openList = address.Expand(hosts)
	l.mayGrow = f.machine.MayGrow(hosts)
	return l, nil
}

func (f facts) errNoAddress() error {
	return fmt.Errorf("--hosts=%s has no address in DNS", f.Options.Fleet.Hosts)
}

// withList turns --hosts into a list of members. The list also determines the cluster size, unless another setting does.
func (c completed) withList(o settings.Options) settings.Options {
	if len(c.listed) == 0 {
		return o
	}

	scheme := c.scheme(o, "peer-")
	o.Sources.InitialCluster = c.initialCluster(c.listed, scheme)
	if c.mayGrow {
		o.Sources.ResolveHosts = func(ctx context.Context) (string, error) { return c.resolveAgain(ctx, scheme) }
	}

	outgrowsList := o.Fleet.Group && !c.mayGrow // a DNS name gains addresses as the group grows
	if !c.openList && !hasToken(o) && !o.Given.ClusterSize && !outgrowsList {
		o.ClusterSize = len(c.listed)
	}

	return o
}

// resolveAgain resolves --hosts again, and returns the current list of members.
func (c completed) resolveAgain(ctx context.Context, scheme string) (string, error) {
	now, err := c.listedHosts(ctx)
	if err == nil && len(now.listed) == 0 {
		err = c.errNoAddress()
	}
	return c.initialCluster(now.listed, scheme), err
}

// initialCluster returns hosts in the form of etcd's --initial-cluster.
func (c completed) initialCluster(hosts []address.Host, scheme string) string {
	var entries []string
	for _, h := range hosts {
		if c.self.isKnown() && h.SamePlace(c.self.entry) {
			h.Name = c.self.name
		}
		entries = append(entries, h.MemberName()+"="+address.URL(scheme, h.Host, h.Port))
	}
	return strings.Join(entries, ",")
}

// checkInitialMembers returns an error if this host might bootstrap with a different list of initial members than the other
// hosts.
func (c completed) checkInitialMembers() error {
	own, ambiguous := c.machine.AmbiguousEntry(c.listed)
	if !ambiguous || !c.options.BootstrapsFromList() {
		return nil
	}

	var named []string
	for _, h := range c.listed {
		place := strings.TrimSuffix(net.JoinHostPort(h.Host, strconv.Itoa(h.Port)), ":"+strconv.Itoa(address.PeerPort))
		named = append(named, h.MemberName()+"="+place)
	}

	return exit.Refused(fmt.Errorf("%s in --hosts resolves to several addresses of this host, %s, "+
		"so the other initial members might mistake it for several hosts: "+
		"on all of them, use --hosts=%s, which declares each name to be a single host",
		own.Host, c.machine.Describe(own.Addrs), format.ShellWord(strings.Join(named, ",")))).About("hosts")
}
