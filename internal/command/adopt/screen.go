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
		p.Details(func() { p.Text("The ID of the cluster is " + r.Cluster.String() + ".") })
	}

	if r.Secret != nil {
		p.Text("The ID of the secret is " + *r.Secret + ", which must be the same on all hosts.")
	}

	p.Text(r.correctionText())
	if r.State == Proposed {
		r.drawChanges(p)
	} else {
		p.Details(func() { r.drawChanges(p) })
	}

	p.Gap()
	for _, warning := range r.Warnings {
		p.LabeledAdvice(screen.Caution, "warning:", warning)
	}

	if r.lacksMaintenance {
		p.Gap()
		p.Text("Maintenance, snapshots, the history of keys, restart --all, upgrade, resize and config set are off. " +
			"To turn them on, create one secret:")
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

func (r Report) drawChanges(p *screen.Page) {
	write := r.verb("Wrote", "Would write")
	if r.State == Unchanged {
		write = "An earlier run wrote"
	}

	p.Gap()
	p.Text(write + " " + r.File + ":")
	p.Indent(func() { p.Verbatim(r.Text) })

	if r.Generator != nil {
		p.Text("elastic-etcd's systemd generator is not installed on this host, " +
			"so the link that the file above mentions makes " + *r.Generator + " act as the generator.")
	}

	r.drawUnits(p)
	if len(r.Timers) > 0 {
		p.Text(r.verb("Enabled", "Would enable") + " " + strings.Join(r.Timers, " and ") + ".")
	}
}

func (r Report) drawUnits(p *screen.Page) {
	install := r.verb("Installed", "Would install")
	switch units := r.InstalledUnits; len(units) {
	case 0:
	case 1:
		p.Text(install + " " + units[0] + ".")
	default:
		p.Text(fmt.Sprintf("%s %d units of elastic-etcd in %s.", install, len(units), filepath.Dir(units[0])))
		p.Details(func() { p.Indent(func() { p.Verbatim(strings.Join(units, "\n")) }) })
	}

	for _, path := range r.RemovedUnits {
		p.Text(r.verb("Removed", "Would remove") + " " + path + ", which overrides the unit of the package.")
	}
}

func (r Report) verb(done, proposed string) string {
	if r.State == Proposed {
		return proposed
	}
	return done
}

func (r Report) nextSteps() (steps []screen.Step) {
	if isAlone := r.Size != nil && *r.Size == 1; !isAlone {
		steps = append(steps, screen.Step{Text: "Run the same command on the remaining hosts."})
	}
	return append(steps, render.FirstSteps()...)
}
