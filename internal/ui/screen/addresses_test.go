package screen

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestMachineIDsGetTheirAddress(t *testing.T) {
	id := strings.Repeat("a1", 16)
	addresses := Addresses{}.With(id, []string{"https://10.0.0.2:2380"}).With("n3", []string{"https://10.0.0.3:2380"})
	got := Terminal{Width: 200}.Render(DrawFunc(func(p *Page) {
		p.ShowAddresses(addresses)
		p.Text("n3 and " + id + ", and again " + id)
		p.Text(id + " (10.0.0.2)")
		p.Advice(advice.Of("pass --lost=%s, or run: `evict %[1]s`", id))
		p.Table(Table{Columns: []Column{{}}, Rows: [][]Cell{{{Text: id}}}})
	}))

	const want = "n3 and ID at 10.0.0.2, and again ID\nID (10.0.0.2)\n" +
		"pass --lost=ID, or run:\n  evict ID\n  ID at 10.0.0.2\n"
	if got = strings.ReplaceAll(got, id, "ID"); got != want {
		t.Errorf("the page is\n%s\nwant\n%s", got, want)
	}
}
