package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const tokenUsage = `The token is a URL, or it is given by -discovery-token and -discovery-endpoints. The
flags for TLS, authentication and -client-port are those of elastic-etcd --help.`

func discoveryShowCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "show",
		Usage:     "print who registered with a token, and who is a member today",
		UsageText: "elastic-etcd discovery show [-o text|json] [URL]",
		Description: tokenUsage + `

EXAMPLE:
   elastic-etcd discovery show http://discovery.example.org:8087/TOKEN

EXIT CODES: 0 if the token was read, even if its cluster does not answer. 75 if the service
does not answer, 78 if the token does not exist.`,
		Flags:  []cli.Flag{a.formatFlag()},
		Action: a.trusting(a.showToken),
	})
}

func (a *app) showToken(ctx context.Context, c *cli.Command) error {
	show, known := map[string]func(io.Writer, registered) error{"text": tokenText, "json": tokenJSON}[a.common.format]
	if !known {
		return exit.Usagef("-o=%s is not text or json", a.common.format)
	}
	w, err := a.openToken(c)
	if err != nil {
		return err
	}
	defer w.close()
	r, err := lookAtToken(ctx, w)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := show(&b, r); err != nil {
		return exit.Unexpected(err)
	}
	return a.show("the token", b.Bytes())
}

func tokenText(w io.Writer, r registered) error {
	var b strings.Builder
	fmt.Fprintln(&b, format.Printable(wholeToken(r.d)))
	if r.cluster == nil {
		fmt.Fprintln(&b, format.Printable(r.untold.Error()))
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
		format.Row(t, place(i, e), fmt.Sprintf("%.40s", e.Key), name, urls, today(r, e))
	}
	for _, m := range r.unregistered() {
		format.Row(t, "none", "", fmt.Sprintf("%q", m.Name), strings.Join(m.PeerURLs, " "), "member "+m.ID.String())
	}
	t.Flush()
	_, err := io.WriteString(w, b.String())
	return err
}

// wholeToken is discoveryText with the full token: the user has given it.
func wholeToken(d joiner.Discovery) string {
	return strings.Replace(discoveryText(d), joiner.ShownToken(d.Token), d.Token, 1)
}

func place(i int, e registration) string {
	if e.founder {
		return fmt.Sprintf("founder %d", i+1)
	}
	return fmt.Sprintf("%d", i+1)
}

func today(r registered, e registration) string {
	if e.member != nil {
		return "member " + e.member.ID.String()
	}
	return map[string]string{"invalid": "no registration", "unknown": "unknown", "gone": "no member"}[r.state(e)]
}

// shownToken is the output of -o json. docs/discovery-service.md documents it. Keys may
// be added, never renamed. null means unknown.
type shownToken struct {
	Token        string       `json:"token"`
	Size         int          `json:"size"`
	Complete     bool         `json:"complete"`
	Cluster      *joiner.ID   `json:"cluster"`
	ClusterError *string      `json:"cluster_error"`
	Entries      []shownEntry `json:"entries"`
	Unregistered []joiner.ID  `json:"unregistered"`
}

type shownEntry struct {
	Key      string     `json:"key"`
	Value    string     `json:"value"`
	Name     string     `json:"name"`
	PeerURLs []string   `json:"peer_urls"`
	Founder  bool       `json:"founder"`
	State    string     `json:"state"`
	Member   *joiner.ID `json:"member"`
}

func tokenJSON(w io.Writer, r registered) error {
	shown := shownToken{Token: r.d.Token, Size: r.d.Size, Complete: r.d.Invalid == "" && len(r.d.Entries) >= r.d.Size, Entries: []shownEntry{}, Unregistered: []joiner.ID{}}
	if r.cluster != nil {
		shown.Cluster = &r.cluster.ID
	}
	if r.untold != nil {
		why := r.untold.Error()
		shown.ClusterError = &why
	}
	for _, e := range r.entries {
		s := shownEntry{Key: e.Key, Value: e.Value, Name: e.peer.Name, PeerURLs: append([]string{}, e.peer.URLs...), Founder: e.founder, State: r.state(e)}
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
