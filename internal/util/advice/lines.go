package advice

import (
	"slices"
	"strings"
)

// Lines is advice that is printed line by line. Each line is either a text, as from Text, or a command, as from Line.
type Lines []Advice

// LinesOf returns lines without commands.
func LinesOf(texts ...string) Lines { return Texts(texts...) }

// Then appends commands whose arguments are quoted already.
func (l Lines) Then(commands ...string) Lines {
	l = slices.Clone(l)
	for _, command := range commands {
		l = append(l, Line(command))
	}
	return l
}

// Split returns the texts, one on each line, and the commands.
func (l Lines) Split() (text string, commands []string) {
	var texts []string
	for _, line := range l {
		if line.HasCommand() {
			commands = append(commands, line.String())
		} else {
			texts = append(texts, line.String())
		}
	}
	return strings.Join(texts, "\n"), commands
}
