package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// catalogue is the content of catalogue.txt, in the order of that file.
type catalogue struct {
	situations []*situation
	families   []*family
	reasons    []*reason
}

// section is a heading of a page with its introductory paragraphs.
type section struct {
	title string
	about []string
}

// situation groups rules by when they are tried.
type situation struct {
	section
	key   string
	cases []string
	rows  []row
}

// row is a result of a situation, with the reasons that lead to it.
type row struct {
	result  string
	reasons []*reason
}

// family groups reasons by what the operator does about them.
type family struct {
	section
	reasons []*reason
}

type reason struct {
	code, constant string
	means          string
	exits          []string // the codes other than 0 that its rules name, sorted
	remedies       []string
	rules          []rule
}

type rule struct{ situations, result, condition string }

func readCatalogue() (*catalogue, error) {
	text, err := os.ReadFile("catalogue.txt")
	if err != nil {
		return nil, err
	}
	return parse(string(text))
}

var (
	// entry is a line that is no comment, with its continuation lines.
	entry = regexp.MustCompile(`(?m)^[^#\n].*(?:\n +\S.*)*`)

	// exiting matches the result of a rule that ends a run, and captures its exit status.
	exiting = regexp.MustCompile(`^(?:wait|watch|refuse) \((\d+)\)$`)
)

// parser holds the records to which the next field belongs.
type parser struct {
	catalogue
	section   *section
	situation *situation
	family    *family
	reason    *reason
}

func parse(text string) (*catalogue, error) {
	var p parser
	for _, at := range entry.FindAllStringIndex(text, -1) {
		field, value, _ := strings.Cut(text[at[0]:at[1]], ":")
		if err := p.add(field, strings.Join(strings.Fields(value), " ")); err != nil {
			return nil, fmt.Errorf("catalogue.txt:%d: %w", 1+strings.Count(text[:at[0]], "\n"), err)
		}
	}
	return &p.catalogue, p.checkComplete()
}

func (p *parser) add(field, value string) error {
	switch {
	case field == "Situation":
		key, title, _ := strings.Cut(value, " | ")
		p.situation = &situation{key: key, title: title}
		p.family = nil
		p.reason = nil
		p.situations = append(p.situations, p.situation)
		p.section = &p.situation.section
	case field == "Family":
		p.situation = nil
		p.family = &family{title: value}
		p.reason = nil
		p.families = append(p.families, p.family)
		p.section = &p.family.section
	case field == "About" && p.section != nil:
		p.section.about = append(p.section.about, value)
	case field == "Cases" && p.situation != nil:
		p.situation.cases = strings.Split(value, ", ")
	case field == "Reason" && p.family != nil:
		return p.addReason(value)
	case field == "Means" && p.reason != nil && p.reason.means == "":
		p.reason.means = value
	case field == "Rule" && p.reason != nil && p.reason.means != "":
		return p.addRule(value)
	case field == "Do" && p.reason != nil:
		p.reason.remedies = append(p.reason.remedies, value)
	default:
		return fmt.Errorf("the field %q is unknown or out of place", field)
	}

	return nil
}

func (p *parser) addReason(value string) error {
	code, constant, ok := strings.Cut(value, " | ")
	if !ok {
		return fmt.Errorf("the reason %q is not CODE | CONSTANT", value)
	}
	if slices.ContainsFunc(p.reasons, func(r *reason) bool { return r.code == code }) {
		return fmt.Errorf("%s has an entry already", code)
	}
	p.reason = &reason{code: code, constant: constant}
	p.section = nil
	p.reasons = append(p.reasons, p.reason)
	p.family.reasons = append(p.family.reasons, p.reason)
	return nil
}

func (p *parser) addRule(value string) error {
	keys, rest, ok := strings.Cut(value, " | ")
	if !ok {
		return fmt.Errorf("the rule %q is not KEYS | RESULT | TEXT", value)
	}

	result, condition, _ := strings.Cut(rest, " | ")
	for key := range strings.SplitSeq(keys, ", ") {
		i := slices.IndexFunc(p.situations, func(s *situation) bool { return s.key == key })
		if i < 0 {
			return fmt.Errorf("there is no situation %q", key)
		}
		p.situations[i].add(result, p.reason)
	}

	p.reason.rules = append(p.reason.rules, rule{keys, result, condition})
	if status := exitStatus(result); status != "" {
		p.reason.exits = sortedSet(append(p.reason.exits, status))
	}

	return nil
}

// exitStatus returns "" for a result that does not end the run with an error.
func exitStatus(result string) string {
	if m := exiting.FindStringSubmatch(result); m != nil {
		return m[1]
	}
	return ""
}

func (s *situation) add(result string, r *reason) {
	i := slices.IndexFunc(s.rows, func(row row) bool { return row.result == result })
	switch {
	case i < 0:
		s.rows = append(s.rows, row{result, []*reason{r}})
	case !slices.Contains(s.rows[i].reasons, r):
		s.rows[i].reasons = append(s.rows[i].reasons, r)
	}
}

// checkComplete reports an entry that would leave a gap in a page.
func (c *catalogue) checkComplete() error {
	for _, f := range c.families {
		if len(f.about) == 0 {
			return fmt.Errorf("catalogue.txt: the family %q has no About", f.title)
		}
	}

	for _, r := range c.reasons {
		if len(r.rules) == 0 {
			return fmt.Errorf("catalogue.txt: %s has no Rule", r.code)
		}
		if len(r.exits) > 0 && len(r.remedies) == 0 {
			return fmt.Errorf("catalogue.txt: %s ends a run, and has no Do", r.code)
		}
	}

	return nil
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}
