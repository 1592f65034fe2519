package cluster

import "strings"

// MachineFlags returns the etcd flags that depend only on the machine: where to listen,
// and the certificates.
func (h *Host) MachineFlags() []string {
	flags := []string{
		"--listen-client-urls=" + h.ClientURL(),
		"--advertise-client-urls=" + h.ClientURL(),
		"--listen-peer-urls=" + h.PeerURL(),
	}
	if h.certs == nil {
		return flags
	}
	return append(append(flags,
		"--cert-file="+h.certs.Cert, "--key-file="+h.certs.Key,
		"--trusted-ca-file="+h.certs.CA, "--client-cert-auth"), PeerCertFlags(*h.certs)...)
}

// PeerCertFlags returns the etcd flags for the certificates of the peer connections.
func PeerCertFlags(c Certs) []string {
	return []string{"--peer-cert-file=" + c.Cert, "--peer-key-file=" + c.Key, "--peer-trusted-ca-file=" + c.CA, "--peer-client-cert-auth"}
}

// IdentityFlags returns the host's name, data directory and peer URL as flags that both etcd and elastic-etcd
// accept.
func (h *Host) IdentityFlags() []string {
	return []string{
		"--name=" + h.Name,
		"--data-dir=" + h.DataDir,
		"--initial-advertise-peer-urls=" + h.AdvertisedURL(),
	}
}

// InitialCluster formats the hosts as a value for etcd's --initial-cluster.
func InitialCluster(hosts ...*Host) string {
	var list []string
	for _, h := range hosts {
		list = append(list, h.Name+"="+h.AdvertisedURL())
	}
	return strings.Join(list, ",")
}

// Found bootstraps a new cluster on the hosts, and waits until it is healthy. It uses static flags, not
// elastic-etcd.
func (l *Lab) Found(hosts ...*Host) {
	l.t.Helper()
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(),
			"--initial-cluster="+InitialCluster(hosts...),
			"--initial-cluster-state=new",
			"--initial-cluster-token=static")...)
	}
	l.WaitHealthy(len(hosts), hosts...)
}

// Resume starts etcd on a host with data, without any flags about the cluster.
func (h *Host) Resume() {
	h.lab.t.Helper()
	h.Start(h.IdentityFlags()...)
}
