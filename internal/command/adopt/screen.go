package adopt

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Draw shows a proposal with its file, and an adoption with its next steps.
func (r Report) Draw(p *screen.Page) {
	switch r.State {
	case Proposed:
		p.Styled(screen.Bold, r.Unit+" can be adopted without a restart.")
	case Written:
		p.Styled(screen.Good, r.Unit+" is adopted, and was not restarted.")
	case Unchanged:
		p.Styled(screen.Good, r.Unit+" is already adopted. Nothing was changed.")
	}

	if r.Cluster != nil {
		p.Text(fmt.Sprintf("It runs the member %s, in a cluster of %d.", format.ShellWord(*r.Member), *r.Size))
	}

	if r.Secret != nil {
		p.Text(r.secretText())
	}

	p.Text(strings.TrimSpace(r.correctionText()))
	if r.State == Proposed {
		r.drawProposal(p)
	}

	p.Gap()
	for _, warning := range r.Warnings {
		p.LabeledAdvice(screen.Caution, "warning:", warning)
	}

	if r.lacksMaintenance {
		p.Gap()
		p.Text(featuresOff + " To turn them on, create one secret:")
		p.Command("elastic-etcd secret new >etcd.secret")
		p.Text("Then copy it to each host, and add these flags to this command:")
		p.Command("--all --signing-secret-file etcd.secret")
	}

	p.Gap()
	if r.State == Proposed {
		p.Text("Nothing was changed. To adopt it, run this command again with --yes.")
		return
	}

	p.Text("To undo the adoption, run:")
	p.Command(r.Undo)
	if r.State == Written {
		p.Heading("Next steps")
		p.Steps(r.nextSteps()...)
	}
}

func (r Report) drawProposal(p *screen.Page) {
	p.Gap()
	p.Text("Would write " + r.File + ":")
	p.Indent(func() { p.Verbatim(r.Text) })

	if r.Generator != nil {
		p.Text(r.generatorText())
	}
	if n := len(r.InstalledUnits); n > 1 { // a pipe gets the list
		p.Text(fmt.Sprintf("Would install %d units of elastic-etcd in %s.", n, filepath.Dir(r.InstalledUnits[0])))
		r.InstalledUnits = nil
	}
	for line := range strings.Lines(r.unitsText()) {
		p.Text(strings.TrimSpace(line))
	}
	if len(r.Timers) > 0 {
		p.Text("Would enable " + strings.Join(r.Timers, " and ") + ".")
	}
}

func (r Report) nextSteps() (steps []screen.Step) {
	if isAlone := r.Size != nil && *r.Size == 1; !isAlone {
		steps = append(steps, screen.Step{Text: "Run the same command on the remaining hosts."})
	}
	return append(steps, render.FirstSteps()...)
}
