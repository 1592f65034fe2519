package keyhistory

import (
	"cmp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
)

// Keys are the keys of one revision, by name.
type Keys = map[string]*mvccpb.KeyValue

// Span is one key, or all keys with a prefix.
type Span struct {
	Key      string
	IsPrefix bool
}

func (s Span) bounds() (key, end []byte) {
	if s.IsPrefix {
		end = []byte(clientv3.GetPrefixRangeEnd(s.Key))
	}
	return []byte(cmp.Or(s.Key, "\x00")), end
}

// Spans are a selection of keys.
type Spans []Span

// Contain reports whether a key is selected.
func (ss Spans) Contain(key string) bool {
	return slices.ContainsFunc(ss, func(s Span) bool { return key == s.Key || (s.IsPrefix && strings.HasPrefix(key, s.Key)) })
}

// WithEvidence adds the keys that show whether the selected ones are Patroni's.
func (ss Spans) WithEvidence() (wider Spans) {
	for _, s := range ss {
		siblings, members := patroni.Evidence(s.Key)
		wider = append(wider, s, Span{members, true})
		for _, key := range siblings {
			wider = append(wider, Span{Key: key})
		}
	}
	return wider
}

// The reasons why a key is never restored.
const (
	Reserved     = "reserved"
	OfPatroni    = "patroni"
	OfKubernetes = "kubernetes"
	Leased       = "lease"
)

// discoveryPrefix is where the discovery service keeps its tokens. A token that went back in time could bootstrap a second cluster.
const discoveryPrefix = "/elastic-etcd/discovery-v1/"

// ReasonToSkip returns "" if a key may be restored. Either of its versions may be nil.
func ReasonToSkip(key string, isPatroniState bool, past, now *mvccpb.KeyValue) string {
	switch {
	case strings.HasPrefix(key, etcdauth.ReservedPrefix), strings.HasPrefix(key, discoveryPrefix):
		return Reserved
	case isPatroniState:
		return OfPatroni
	case kubernetes.Coordinates(key, past.GetValue()), kubernetes.Coordinates(key, now.GetValue()):
		return OfKubernetes
	case past.GetLease() != 0, now.GetLease() != 0:
		return Leased
	}
	return ""
}
