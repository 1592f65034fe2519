package rollout

import (
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Progress is the state of a running operation, which any host with the secret can read.
type Progress struct {
	Order   Order
	Reports map[joiner.ID]Report
}

// ProgressIn decodes the values of the keys below Prefix. It returns nil if this cluster has no running operation,
// and an error if the Order is invalid.
func ProgressIn(keys signed.Keys, cluster joiner.ID, values map[string][]byte) (*Progress, error) {
	stored, there := values[CurrentKey]
	if !there {
		return nil, nil
	}
	o, err := VerifyOrder(keys, stored)
	if err != nil || o.Cluster != cluster {
		return nil, err
	}
	return &Progress{o, VerifyReports(keys, o, values)}, nil
}
