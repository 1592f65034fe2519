package joiner

import (
	"fmt"
	"slices"
)

// This file weighs the addresses that give a founder no answer, as former.go does for a restore. A
// port that accepts a connection and then says nothing may be a member that hangs, with writes that
// this host has acknowledged. A connection that is refused or never made counts as silence.

// hanging keeps a founder without a record from founding beside a server that may be a member.
func (f founding) hanging() *Plan {
	hung := f.o.hungPorts(f.p)
	if len(hung) == 0 {
		return nil
	}
	return wait(ClusterUnreachable,
		fmt.Sprintf("%s: a server at %s accepts connections and does not answer, so it may be a member of a cluster that exists already: this host does not bootstrap another one", f.list.source, hung[0].URL),
		advise("if that is an etcd that hangs, restart it; if it has nothing to do with this cluster, pass %s=%s", flagUnrelated, shellWord(hung[0].URL)))
}

// hungPorts returns the ports that hang, and behind which a member that has run may be.
func (o Observation) hungPorts(p Policy) (hung []Failure) {
	for _, f := range o.Failures {
		if f.Hangs && o.mayHideMember(p, f) && !o.identified(f) {
			hung = append(hung, f)
		}
	}
	return hung
}

// mayHideMember reports whether a founder has to expect another member at a failed address.
func (o Observation) mayHideMember(p Policy, f Failure) bool {
	switch {
	case overlap(slices.Concat(p.PeerURLs, p.Unrelated), []string{f.URL, f.For}):
		return false
	case f.For != "" && !o.unreachedAt(f.For): // the client port is a guess, and the peer port says more
		return false
	case o.Discovery.registers():
		// A plain etcd that has registered keeps both ports open and silent until the token is full. A
		// registered host that has lost its disk is stopped by its missing record.
		return f.Named && !onHosts(f.URL, o.Discovery.peerURLs())
	}
	return true
}

// identified reports whether an answer shows what runs at a port that hangs. The etcd of another
// founder answers at its peer port only, until it has a quorum. It has no client URLs in its list
// yet, so any answer stands for a client port.
func (o Observation) identified(f Failure) bool {
	peers := o.Discovery.peerURLs()
	for _, h := range o.Hints {
		peers = append(peers, h.PeerURLs...)
	}
	atPeerPort := overlap(peers, []string{f.URL})
	return slices.ContainsFunc(o.Views, func(v View) bool { return !atPeerPort || sameURL(v.From, f.URL) })
}

// fellSilent reports whether a port that hung has stopped doing so without an answer. Its etcd may be
// restarting.
func (o Observation) fellSilent(hung Failure) bool {
	stillHangs := slices.ContainsFunc(o.Failures, func(f Failure) bool { return f.Hangs && f.URL == hung.URL })
	return !stillHangs && !o.identified(hung)
}

func (o Observation) unreachedAt(url string) bool {
	return slices.ContainsFunc(o.Failures, func(f Failure) bool { return f.Unreached && sameURL(f.URL, url) })
}

// peerURLs returns those of all valid entries.
func (d Discovery) peerURLs() (urls []string) {
	for _, e := range d.Entries {
		if p, err := e.Peer(); err == nil {
			urls = append(urls, p.URLs...)
		}
	}
	return urls
}

// unreachedHosts warns a founder of the addresses that did not even refuse a connection.
func (o Observation) unreachedHosts(p Policy) (text string, warn bool) {
	if o.Discovery.Kind == "" || o.Disk.State != DiskFresh || len(o.Clusters) > 0 {
		return "", false
	}
	var urls []string
	for _, f := range o.Failures {
		if f.Unreached && f.For == "" && o.mayHideMember(p, f) {
			urls = append(urls, f.URL)
		}
	}
	return fmt.Sprintf("no connection can be made to %q: these hosts are assumed to be powered off, but they could also be behind a firewall; if members are running there, this host bootstraps a second cluster", urls), len(urls) > 0
}
