package generator

import (
	"maps"
	"slices"
	"strings"
)

// withShellPrefixResolved returns the properties of a unit with each command that has the prefix | written as the
// sh -c that it stands for. systemd 258 and later report it as /bin/sh followed by the words of the command, and show
// the prefix only in the extended property.
func withShellPrefixResolved(props map[string]any) map[string]any {
	resolved := maps.Clone(props)
	for _, directive := range []string{"ExecCondition", "ExecStartPre", "ExecStart"} {
		commands, extended := slices.Clone(rows(props[directive])), rows(props[directive+"Ex"])
		for i := range min(len(commands), len(extended)) {
			if len(commands[i]) < 2 || len(extended[i]) < 3 {
				continue
			}

			words := command(commands[i])
			if flags, _ := extended[i][2].([]string); slices.Contains(flags, "via-shell") && len(words) > 1 {
				commands[i] = slices.Clone(commands[i])
				commands[i][1] = []string{words[0], "-c", strings.Join(words[1:], " ")}
				resolved[directive] = commands
			}
		}
	}
	return resolved
}
