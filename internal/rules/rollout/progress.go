package rollout

import "github.com/sttts/elastic-etcd/joiner"

// Progress is an order under way, as any host with the secret can read it.
type Progress struct {
	Order   Order
	Reports map[joiner.ID]Report
}

// ProgressIn reads the values of the keys below Prefix. It returns nil if there is no order for this
// cluster, and an error for one that does not count.
func ProgressIn(keys Keys, cluster joiner.ID, values map[string][]byte) (*Progress, error) {
	sealed, there := values[CurrentKey]
	if !there {
		return nil, nil
	}
	o, err := OpenOrder(keys, sealed)
	if err != nil || o.Cluster != cluster {
		return nil, err
	}
	return &Progress{o, OpenReports(keys, o, values)}, nil
}
