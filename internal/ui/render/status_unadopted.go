package render

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DrawUnadopted is Draw for a host that gets first aid. It leaves out the backups, the rolling operations and the usual
// steps, which all need a configured host. The form has a verdict only if there is trouble.
func (ss StatusScreen) DrawUnadopted(p *screen.Page, form advice.Form) {
	s := ss.Status
	if form.Verdict == "" {
		ss.drawHead(p, trouble{})
	} else {
		p.Verdict(screen.Bad, form)
	}

	p.Gap()
	p.Table(memberTable(s, ss.Extras.Faults.Expired))
	if form.Verdict == "" {
		p.Gap()
		p.Facts(certificatesFact(s, ss.Now), defectsFact(s))
		drawStatusWarnings(p, s)
	}
	if ss.Defects {
		drawDefects(p, s)
	}

	p.WhatToDo(form.Steps...)
	p.Gap()
	for _, note := range form.Notes {
		p.Styled(screen.Faint, note)
	}
}
