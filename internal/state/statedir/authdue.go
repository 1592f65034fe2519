package statedir

import (
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// AuthDue is the path of a file next to the certificates of an initial member. The file contains the ID of the new
// cluster, and exists until it has been decided whether to enable authentication in that cluster. It is needed because
// nothing in a cluster shows whether it was bootstrapped with a secret, or got the secret later. The ID prevents the
// file from applying to another cluster that this host joins or restores later.
//
// It is "" on a host that is not a member.
type AuthDue string

// AuthDueIn returns the file in a directory of certificates.
func AuthDueIn(dir string) AuthDue { return AuthDue(filepath.Join(dir, "auth-due")) }

// Record writes the file if etcd bootstraps a cluster with this configuration.
func (d AuthDue) Record(c joiner.EtcdConfig) error {
	if d == "" || c.InitialClusterState != joiner.StateNew || len(c.InitialCluster) == 0 {
		return nil
	}
	var founders []joiner.ID
	for _, p := range c.InitialCluster {
		founders = append(founders, joiner.InitialMemberID(p.URLs, c.InitialClusterToken))
	}
	_, err := atomicfile.Write(string(d), []byte(joiner.InitialClusterID(founders).String()+"\n"), publicMode)
	return err
}

// Pending reports whether the file names a cluster. If it does not, periodic commands need not query the cluster.
func (d AuthDue) Pending() bool { return d.Cluster() != "" }

// Cluster returns the ID in the file, or "" if there is none.
func (d AuthDue) Cluster() string {
	text, _ := boundedfile.Read(string(d))
	return strings.TrimSpace(string(text))
}

// Remove removes the file.
func (d AuthDue) Remove() error { return atomicfile.Remove(string(d)) }
