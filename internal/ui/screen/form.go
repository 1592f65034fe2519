package screen

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Form prints a verdict in a style, its effect and its cause, and then the steps.
func (p *Page) Form(style Style, f advice.Form) {
	p.Verdict(style, f)
	p.StepsOf(f)

	p.Gap()
	for _, note := range f.Notes {
		p.Styled(Faint, note)
	}
	p.owesGap = false
}

// Verdict prints the first part of a form. A report puts its table between this and WhatToDo.
func (p *Page) Verdict(style Style, f advice.Form) {
	p.Styled(style, f.Verdict)
	p.Text(f.Effect)
	p.Text(f.Cause)
	p.Advice(f.Message)
}

// StepsOf prints the steps of several forms as one list, and then their details.
func (p *Page) StepsOf(forms ...advice.Form) {
	var steps, details []advice.Advice
	for _, f := range forms {
		steps, details = append(steps, f.Steps...), append(details, f.Details...)
	}

	p.WhatToDo(steps...)
	p.Details(func() {
		p.Gap()
		for _, detail := range details {
			p.LabeledAdvice(Faint, "detail:", detail)
		}
	})
}

// WhatToDo prints the steps of a form, and numbers them if there are several.
func (p *Page) WhatToDo(steps ...advice.Advice) {
	steps = slices.DeleteFunc(slices.Clone(steps), func(step advice.Advice) bool { return step == nil })
	for i, step := range steps {
		steps[i] = step.Capitalized()
	}

	switch len(steps) {
	case 0:
	case 1:
		p.Gap()
		p.Advice(steps[0])
	default:
		p.Gap()
		p.Numbered(steps...)
	}
}

// Remedy prints the steps for the previous lines, whose further lines are indented too.
func (p *Page) Remedy(steps ...advice.Advice) {
	if len(steps) == 0 {
		return
	}

	p.Indent(func() {
		p.Styled(Bold, format.HintLabel)
		if len(steps) > 1 {
			p.Numbered(steps...)
			return
		}
		p.Indent(func() { p.Advice(steps[0]) })
	})
}

// Hint prints what to do about the previous lines. Advice with several commands becomes a numbered list.
func (p *Page) Hint(hint advice.Advice) {
	clauses := hint.AsSteps()
	if len(clauses) < 2 {
		p.paragraph(Cell{format.HintLabel, Bold}, Plain, hint, 0)
		return
	}

	for i, clause := range clauses {
		clauses[i] = clause.Capitalized()
	}
	p.Styled(Bold, format.HintLabel)
	p.Numbered(clauses...)
}
