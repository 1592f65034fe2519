package screen

import (
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Addresses has the address of each host whose name is a machine ID, by which no operator finds a host.
type Addresses map[string]string

// With adds a member, if its name is a machine ID.
func (a Addresses) With(name string, peerURLs []string) Addresses {
	if !format.IsMachineID(name) || len(peerURLs) == 0 {
		return a
	}

	u, err := url.Parse(peerURLs[0])
	if err != nil {
		return a
	}

	if a == nil {
		a = Addresses{}
	}
	a[name] = format.ShellWord(u.Hostname())
	return a
}

// In adds the address to the first mention of each such host. It leaves out names that are part of a flag or a path,
// and those that are followed by their address already.
func (a Addresses) In(text string) string {
	if len(a) == 0 {
		return text
	}

	var seen []string
	words := strings.Split(text, " ")
	for i, word := range words {
		name := strings.Trim(word, `"(),.:;`)
		address, isKnown := a[name]
		next := strings.Join(words[i+1:min(i+3, len(words))], " ")
		if isKnown && !slices.Contains(seen, name) && !strings.Contains(next, address) {
			bare := strings.TrimRight(word, "),.:;")
			words[i] = bare + " at " + address + word[len(bare):]
		}
		if isKnown {
			seen = append(seen, name)
		}
	}
	return strings.Join(words, " ")
}

// ShowAddresses adds addresses to the following paragraphs and tables. Commands stay as they are.
func (p *Page) ShowAddresses(a Addresses) { p.addresses = a }

func (p *Page) withAddresses(text advice.Advice) advice.Advice {
	text = slices.Clone(text)
	for i := range text {
		text[i].Text = p.addresses.In(text[i].Text)
	}
	return text
}

func (p *Page) tableWithAddresses(t Table) Table {
	t.Rows = slices.Clone(t.Rows)
	for i, row := range t.Rows {
		t.Rows[i] = slices.Clone(row)
		for j, cell := range row {
			t.Rows[i][j].Text = p.addresses.In(cell.Text)
		}
	}
	return t
}
