package tokens

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/render"
	"github.com/sttts/elastic-etcd/joiner"
)

func WriteText(w io.Writer, r Token) error {
	var b strings.Builder
	fmt.Fprintln(&b, format.Printable(render.DiscoveryWithToken(r.discovery)))
	if r.cluster == nil {
		fmt.Fprintln(&b, format.Printable(r.noCluster.Error()))
	} else {
		fmt.Fprintf(&b, "cluster %s, by %s\n", r.cluster.ID, format.Printable(r.cluster.From))
	}
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t)
	format.Row(t, "PLACE", "KEY", "NAME", "PEER URLS", "TODAY")
	for i, e := range r.entries {
		name, urls := fmt.Sprintf("%q", e.peer.Name), strings.Join(e.peer.URLs, " ")
		if len(e.peer.URLs) == 0 {
			name, urls = "", fmt.Sprintf("%.60q", e.Value)
		}
		format.Row(t, place(i, e), fmt.Sprintf("%.40s", e.Key), name, urls, currentState(r, e))
	}
	for _, m := range r.unregistered() {
		format.Row(t, "none", "", fmt.Sprintf("%q", m.Name), strings.Join(m.PeerURLs, " "), "member "+m.ID.String())
	}
	t.Flush()
	_, err := io.WriteString(w, b.String())
	return err
}

func place(i int, e registration) string {
	if e.founder {
		return fmt.Sprintf("founder %d", i+1)
	}
	return fmt.Sprintf("%d", i+1)
}

func currentState(r Token, e registration) string {
	if e.member != nil {
		return "member " + e.member.ID.String()
	}
	return map[string]string{"invalid": "no registration", "unknown": "unknown", "gone": "no member"}[r.state(e)]
}

// tokenDocument is the output of -o json. docs/discovery.md documents it. Keys may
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

type entryDocument struct {
	Key      string     `json:"key"`
	Value    string     `json:"value"`
	Name     string     `json:"name"`
	PeerURLs []string   `json:"peer_urls"`
	Founder  bool       `json:"founder"`
	State    string     `json:"state"`
	Member   *joiner.ID `json:"member"`
}

func WriteJSON(w io.Writer, r Token) error {
	shown := tokenDocument{Token: r.discovery.Token, Size: r.discovery.Size, Complete: r.discovery.Invalid == "" && len(r.discovery.Entries) >= r.discovery.Size, Entries: []entryDocument{}, Unregistered: []joiner.ID{}}
	if r.cluster != nil {
		shown.Cluster = &r.cluster.ID
	}
	if r.noCluster != nil {
		why := r.noCluster.Error()
		shown.ClusterError = &why
	}
	for _, e := range r.entries {
		s := entryDocument{Key: e.Key, Value: e.Value, Name: e.peer.Name, PeerURLs: append([]string{}, e.peer.URLs...), Founder: e.founder, State: r.state(e)}
		if e.member != nil {
			s.Member = &e.member.ID
		}
		shown.Entries = append(shown.Entries, s)
	}
	for _, m := range r.unregistered() {
		shown.Unregistered = append(shown.Unregistered, m.ID)
	}
	return format.WriteJSON(w, shown)
}
