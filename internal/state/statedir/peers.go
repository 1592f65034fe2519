package statedir

import (
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Peers is what a host needs in order to rejoin without its data, if its configuration is older than the cluster's
// current members. It is a stored format. All but Listed and Unlisted may be absent.
type Peers struct {
	Listed   []string  `json:"listed"`   // the peer URLs in --hosts or --initial-cluster
	Unlisted []string  `json:"unlisted"` // the peer URLs of the remaining members, except this host's
	Cluster  joiner.ID `json:"cluster_id,omitzero"`
	Source   string    `json:"source,omitempty"` // a digest of the host's sources of members
	// Members has NAME=PEER-URL for each member, including this host's. The name may be empty.
	Members []string `json:"members,omitempty"`
	// HasRoom means that the cluster was smaller than its size, so other hosts may have joined since.
	HasRoom bool `json:"has_room,omitempty"`
	// RunningEtcd is the version that the host's member reported while --etcd-version was ConfiguredEtcd.
	ConfiguredEtcd string `json:"configured_etcd,omitempty"`
	RunningEtcd    string `json:"running_etcd,omitempty"`
	// Restored means that the operator has named Cluster with repair --join. The host then joins no other cluster, and
	// bootstraps none. Size is the number of members for which that cluster has room.
	Restored bool `json:"restored,omitempty"`
	Size     int  `json:"size,omitempty"`
}

// IsFor reports whether the record was saved with these sources of members. Other sources may mean another cluster.
func (p Peers) IsFor(source string, listed []string) bool {
	if p.Cluster == 0 {
		return len(listed) > 0 && slices.Equal(p.Listed, listed)
	}
	return p.Source == source
}

// Has reports whether the record contains a peer URL.
func (p Peers) Has(url string) bool {
	return slices.Contains(p.Listed, url) || slices.Contains(p.Unlisted, url)
}

// PeersFile is the path of a Peers record. The zero value stores nothing.
type PeersFile string

// PeersFileOf returns the record for a data dir, and for a value of --history-dir.
func PeersFileOf(setting, dataDir string) PeersFile {
	return PeersFile(recordOfDataDir(setting, "peers", dataDir))
}

// Exists reports whether the host has been a member. Even an empty or damaged record shows that.
func (f PeersFile) Exists() bool {
	_, err := os.Lstat(string(f))
	return err == nil
}

// Read returns the zero value for a record that is missing or cannot be read.
func (f PeersFile) Read() Peers {
	p, _ := atomicfile.ReadJSON[Peers](string(f))
	return p
}

// Save writes the record.
func (f PeersFile) Save(p Peers) error {
	if f == "" {
		return nil
	}
	return atomicfile.WriteJSON(string(f), p, publicMode)
}
