package tokens

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// WriteText prints the token as a table of its registrations, followed by the members that have
// none.
func (t Token) WriteText(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintln(&b, format.Printable(render.DiscoveryWithToken(t.discovery)))
	if t.cluster == nil {
		fmt.Fprintln(&b, format.Printable(t.clusterErr.Error()))
	} else {
		fmt.Fprintf(&b, "cluster %s, reported by %s\n", t.cluster.ID, format.Printable(t.cluster.From))
	}

	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table)
	format.Row(table, "SLOT", "KEY", "NAME", "PEER URLS", "STATE")
	for i, e := range t.entries {
		name := fmt.Sprintf("%q", e.peer.Name)
		urls := strings.Join(e.peer.URLs, " ")
		if len(e.peer.URLs) == 0 {
			name = ""
			urls = fmt.Sprintf("%.60q", e.Value)
		}
		format.Row(table, position(i, e), fmt.Sprintf("%.40s", e.Key), name, urls, stateText(t, e))
	}

	for _, m := range t.unregisteredMembers() {
		format.Row(table, "none", "", fmt.Sprintf("%q", m.Name), strings.Join(m.PeerURLs, " "), "member "+m.ID.String())
	}

	table.Flush()
	_, err := io.WriteString(w, b.String())
	return err
}

// position returns the SLOT column for the registration at index i.
func position(i int, e registration) string {
	if e.initial {
		return fmt.Sprintf("%d (initial)", i+1)
	}
	return fmt.Sprintf("%d", i+1)
}

// stateText returns the STATE column for a registration.
func stateText(t Token, e registration) string {
	if cluster, is := e.PlaceholderOf(); is {
		return "placeholder of cluster " + cluster.String()
	}
	if e.member != nil {
		return "member " + e.member.ID.String()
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
