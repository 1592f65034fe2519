package joiner

import "time"

// Departure is the record that a host of a group writes after the cluster has confirmed the removal
// of its member at a power-off. The data alone often does not show the removal, because the leader
// stops replicating to a member as soon as it has removed it.
type Departure struct {
	Cluster ID        `json:"cluster_id"`
	Member  ID        `json:"member_id"`
	Voters  []Voter   `json:"voters"`        // those that remained
	Time    time.Time `json:"time,omitzero"` // shown, and decides nothing
}

// Voter is a member that remained in the cluster after a Departure.
type Voter struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name,omitempty"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls,omitempty"`
}

// DepartureOf returns the record of a member that has left this cluster.
func (c Cluster) DepartureOf(member ID, at time.Time) Departure {
	d := Departure{Cluster: c.ID, Member: member, Time: at.UTC().Truncate(time.Second)}
	for _, m := range c.Members {
		if m.ID != member && !m.Learner {
			d.Voters = append(d.Voters, Voter{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
		}
	}
	return d
}
