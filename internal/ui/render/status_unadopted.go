package render

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DrawUnadopted is Draw for a host that gets first aid. It leaves out the backups, the rolling operations and the usual
// steps, which all need a configured host. The form has a verdict only if there is trouble.
func (v StatusScreen) DrawUnadopted(p *screen.Page, form advice.Form) {
	s := v.Status
	if form.Verdict == "" {
		v.drawHead(p, trouble{})
	} else {
		p.Verdict(screen.Bad, form)
	}

	p.Gap()
	p.Table(memberTable(s, v.Extras.Faults.Expired))
	if form.Verdict == "" {
		p.Gap()
		p.Facts(certificatesFact(s, v.Now), defectsFact(s))
		drawStatusWarnings(p, s)
	}
	if v.Defects {
		drawDefects(p, s)
	}

	p.WhatToDo(form.Steps...)
	p.Gap()
	for _, note := range form.Notes {
		p.Styled(screen.Faint, note)
	}
}
