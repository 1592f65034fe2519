package config

import "fmt"

// Changed describes each setting whose value changes, with its old and its new value.
func (p Plan) Changed() (lines []string) {
	valueOf := func(d Difference, value *string) string {
		if value == nil {
			return "not set"
		}
		return display(d.Name, *value)
	}

	for _, d := range p.Changes {
		if !d.isUnchanged() {
			lines = append(lines, fmt.Sprintf("%s: %s -> %s", d.Name.Flag(), valueOf(d, d.From), valueOf(d, d.To)))
		}
	}
	return lines
}
