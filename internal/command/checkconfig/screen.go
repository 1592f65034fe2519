package checkconfig

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// report is the output of check-config.
type report struct {
	conffile.ReportJSON
	source string // see conffile.Config.Source
}

// Draw shows the verdict, then the errors, and then the warnings.
func (r report) Draw(p *screen.Page) {
	var mistakes, warnings []conffile.FindingJSON
	for _, f := range r.Findings {
		if f.Warning {
			warnings = append(warnings, f)
		} else {
			mistakes = append(mistakes, f)
		}
	}

	switch {
	case len(mistakes) > 0:
		p.Styled(screen.Bad, "The configuration has "+format.Count(len(mistakes), "error", "errors"))
	case len(warnings) > 0:
		p.Styled(screen.Caution, "The configuration of "+r.Unit+" is valid, with "+format.Count(len(warnings), "warning", "warnings"))
	default:
		p.Styled(screen.Good, "The configuration of "+r.Unit+" is valid")
	}

	for _, file := range r.Files {
		p.Styled(screen.Faint, file)
	}
	if len(r.Files) == 0 {
		p.Details(func() { p.Text("It comes from the " + r.source + ".") })
	}

	for _, f := range slices.Concat(mistakes, warnings) {
		p.Heading(f.Place)
		if f.Warning {
			p.LabeledAdvice(screen.Caution, "warning:", f.Text)
		} else {
			p.LabeledAdvice(screen.Bad, "error:", f.Text)
		}
	}
}
