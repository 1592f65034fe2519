package launch

import (
	"slices"
	"strings"
)

// option is an option of a program, such as -e NAME or --env=NAME.
type option struct{ name, value string }

type options []option

// parseOptions splits arguments as getopt does, and stops at the first argument that is not an option.
func parseOptions(args []string, valued func(name string) bool) (found options, rest []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		word := args[0]
		args = args[1:]
		if word == "--" {
			break
		}
		name, value, assigned := strings.Cut(word, "=")
		if !strings.HasPrefix(word, "--") { // -itv DIR is -i -t -v DIR
			for ; len(word) > 2 && word[2] != '=' && !valued(word[:2]); word = "-" + word[2:] {
				found = append(found, option{name: word[:2]})
			}
			end := min(2, len(word))
			name, value, assigned = word[:end], strings.TrimPrefix(word[end:], "="), len(word) > end
		}
		if !assigned && valued(name) && len(args) > 0 {
			value, args = args[0], args[1:]
		}
		found = append(found, option{name, value})
	}
	return found, args
}

func takesValue(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

// values returns the values of an option that has any of these names.
func (o options) values(names ...string) (values []string) {
	for _, each := range o {
		if slices.Contains(names, each.name) {
			values = append(values, each.value)
		}
	}
	return values
}

func (o options) has(names ...string) bool {
	values := o.values(names...)
	return len(values) > 0 && values[len(values)-1] != "false"
}

// last returns the value of the last occurrence of an option, or "" if there is none.
func (o options) last(names ...string) string {
	values := o.values(names...)
	if len(values) == 0 {
		return ""
	}
	return values[len(values)-1]
}
