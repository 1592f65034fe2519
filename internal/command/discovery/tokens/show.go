package tokens

import (
	"fmt"
	"io"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// position returns the SLOT column for the registration at index i.
func position(i int, e registration) string {
	if e.initial {
		return fmt.Sprintf("%d (initial)", i+1)
	}
	return fmt.Sprintf("%d", i+1)
}

// stateText returns the STATE column for a registration that has no member.
func stateText(t Token, e registration) string {
	if cluster, is := e.PlaceholderOf(); is {
		return "placeholder of cluster " + cluster.String()
	}
	return map[string]string{"invalid": "invalid registration", "unknown": "unknown", "gone": "not a member"}[t.state(e)]
}

// tokenDocument is the output of -o json. docs/reference/discovery.md documents it. Keys may
// be added, never renamed. null means unknown.
type tokenDocument struct {
	Token        string          `json:"token"`
	Size         int             `json:"size"`
	Complete     bool            `json:"complete"`
	Cluster      *joiner.ID      `json:"cluster"`
	ClusterError *string         `json:"cluster_error"`
	Entries      []entryDocument `json:"entries"`
	Unregistered []joiner.ID     `json:"unregistered"`
}

// entryDocument is one registration in a tokenDocument.
type entryDocument struct {
	Key           string     `json:"key"`
	Value         string     `json:"value"`
	Name          string     `json:"name"`
	PeerURLs      []string   `json:"peer_urls"`
	InitialMember bool       `json:"founder"`
	State         string     `json:"state"`
	Member        *joiner.ID `json:"member"`
}

// WriteJSON prints the token as the JSON document that docs/reference/discovery.md describes.
func (t Token) WriteJSON(w io.Writer) error {
	doc := tokenDocument{
		Token:        t.discovery.Token,
		Size:         t.discovery.Size,
		Complete:     t.discovery.Invalid == "" && len(t.discovery.Entries) >= t.discovery.Size,
		Entries:      []entryDocument{},
		Unregistered: []joiner.ID{},
	}
	if t.cluster != nil {
		doc.Cluster = &t.cluster.ID
	}

	if t.clusterErr != nil {
		why := t.clusterErr.Error()
		doc.ClusterError = &why
	}

	for _, e := range t.entries {
		s := entryDocument{Key: e.Key, Value: e.Value, Name: e.peer.Name, PeerURLs: append([]string{}, e.peer.URLs...), InitialMember: e.initial, State: t.state(e)}
		if e.member != nil {
			s.Member = &e.member.ID
		}
		doc.Entries = append(doc.Entries, s)
	}

	for _, m := range t.unregisteredMembers() {
		doc.Unregistered = append(doc.Unregistered, m.ID)
	}

	return format.WriteJSON(w, doc)
}
