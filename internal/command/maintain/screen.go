package maintain

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Draw implements screen.Drawer. The steps alone are no success, because an error may follow.
func (r Report) Draw(p *screen.Page) {
	if r.acceptsWritesAgain {
		p.Styled(screen.Good, "The cluster accepts writes again")
	}

	var actions []string
	for _, action := range r.Done {
		text := action.Text
		if m := action.member; m != nil && m.Name != "" {
			text = withoutID(text, *m)
			p.Details(func() { text += " (ID " + m.ID.String() + ")" })
		}
		actions = append(actions, text)
	}

	switch {
	case len(actions) == 0:
		p.Text("Nothing to do")
	case r.DryRun:
		p.Section("Nothing was changed. A real run would", actions...)
	default:
		p.Section("Steps taken", actions...)
	}

	if len(r.Largest) > 0 {
		var tree strings.Builder
		writePrefixes(&tree, r.Largest, "  ")
		p.Heading("The largest prefixes")
		p.Verbatim(tree.String())
	}
}

// withoutID calls a member in a text only by its name, if it has one.
func withoutID(text string, m joiner.Member) string {
	if m.Name == "" {
		return text
	}
	return strings.Replace(text, nameOf(m), "member "+format.ShellWord(m.Name), 1)
}

// previewOfLoss says what a compaction destroys if no snapshot can be saved.
func previewOfLoss(cause error, revision int64) output.Result {
	why := "No snapshot can be saved: " + format.Printable(cause.Error())
	loss := fmt.Sprintf("All deleted and overwritten values before revision %d that no earlier snapshot has. The current keys stay.", revision)

	return screen.DrawFunc(func(p *screen.Page) {
		p.Styled(screen.Caution, why)
		p.Section("Will be lost", loss)
	})
}
