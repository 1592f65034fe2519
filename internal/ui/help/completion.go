package help

import (
	"embed"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Scripts holds a completion script for each shell. Each script calls elastic-etcd complete. The flag
// library's own scripts do not complete values, and its script for bash needs bash-completion.
//
//go:embed completion
var Scripts embed.FS

// anyFile is the line that tells the shell to complete file and directory names itself.
const anyFile = "<file>\t\n"

// Complete returns the completions of the last word of a command line, which may be partial or
// empty. Each is a line with the word, a tab and a description.
func Complete(root *cli.Command, words []string) []string {
	if len(words) == 0 {
		return nil
	}

	cmd := root
	last := words[len(words)-1]
	pendingFlag := "" // the flag whose value comes next
	for _, word := range words[:len(words)-1] {
		sub := cmd.Command(word)
		switch {
		case pendingFlag != "":
			pendingFlag = ""
		case strings.HasPrefix(word, "-"):
			if valuePlaceholder(root, cmd, word) != "" {
				pendingFlag = word
			}
		case sub != nil:
			cmd = sub
		}
	}

	return slices.DeleteFunc(candidates(root, cmd, pendingFlag, last), func(line string) bool {
		return line != anyFile && !strings.HasPrefix(line, last)
	})
}

// candidates returns every word that can come next in a command, not yet filtered by what the user has typed.
// pendingFlag is the flag whose value comes next, if any.
func candidates(root, cmd *cli.Command, pendingFlag, last string) []string {
	name, _, hasValue := strings.Cut(last, "=")
	switch {
	case pendingFlag != "":
		return choices(valuePlaceholder(root, cmd, pendingFlag), "")
	case !strings.HasPrefix(last, "-"):
		return slices.Concat(commandCompletions(cmd), choices(argumentPlaceholder(cmd), ""), argumentCompletions(cmd))
	case hasValue:
		return choices(valuePlaceholder(root, cmd, name), name+"=")
	}
	return flagCompletions(root, cmd, len(last) > 1 && last[1] != '-')
}

// choices returns the completions for a placeholder such as text|json or FILE, each with the given prefix.
func choices(word, prefix string) []string {
	if word == "FILE" || word == "DIRECTORY" {
		return []string{anyFile}
	}
	if !strings.Contains(word, "|") || word != strings.ToLower(word) { // NAME|ID
		return nil
	}
	var lines []string
	for value := range strings.SplitSeq(word, "|") {
		lines = append(lines, prefix+value+"\t\n")
	}
	return lines
}

func commandCompletions(cmd *cli.Command) []string {
	var lines []string
	for _, c := range DocumentedCommands(cmd) {
		lines = append(lines, c.Name+"\t"+c.Usage+"\n")
	}
	return lines
}

// Completion is a word that a command takes as an argument.
type Completion struct{ Word, Usage string }

// Arguments returns such words, for a command that has too many to list them in its usage text.
type Arguments func() []Completion

const argumentsKey = "arguments"

// WithArguments makes Complete offer these arguments for a command, and returns the command.
func WithArguments(arguments Arguments, c *cli.Command) *cli.Command {
	c.Metadata = map[string]any{argumentsKey: arguments}
	return c
}

func argumentCompletions(cmd *cli.Command) (lines []string) {
	if arguments, has := cmd.Metadata[argumentsKey].(Arguments); has {
		for _, a := range arguments() {
			lines = append(lines, a.Word+"\t"+a.Usage+"\n")
		}
	}
	return lines
}

// lastArgument matches the positional argument at the end of a usage text.
var lastArgument = regexp.MustCompile(`(?: [a-z][^ ]*|\]) \[?([^] ]+)\]?$`)

func argumentPlaceholder(c *cli.Command) string {
	if m := lastArgument.FindStringSubmatch(c.UsageText); m != nil {
		return strings.TrimSuffix(m[1], "...")
	}
	return ""
}

// flagCompletions returns the flags with two dashes, or with one if the user typed one.
func flagCompletions(root, cmd *cli.Command, oneDash bool) []string {
	var lines []string
	for _, f := range flagsOf(root, cmd) {
		if f.(cli.VisibleFlag).IsVisible() {
			flag, usage := flagHelp(f)
			name, _, _ := strings.Cut(flag, " ")
			if oneDash {
				name = "-" + strings.TrimLeft(name, "-")
			}
			lines = append(lines, name+"\t"+usage+"\n")
		}
	}
	return lines
}

// flagsOf returns the flags that a command takes.
func flagsOf(root, cmd *cli.Command) []cli.Flag {
	if cmd == root || !TakesGlobalOptions(cmd) {
		return cmd.Flags
	}
	global := filter.Drop(root.Flags, func(f cli.Flag) bool { return f.(cli.LocalFlag).IsLocal() })
	return append(slices.Clone(cmd.Flags), global...)
}

// valuePlaceholder returns the placeholder for the value of a flag, or "" if the flag takes none.
func valuePlaceholder(root, cmd *cli.Command, dashed string) string {
	for _, f := range flagsOf(root, cmd) {
		if slices.Contains(f.Names(), strings.TrimLeft(dashed, "-")) {
			flag, _ := flagHelp(f)
			_, value, _ := strings.Cut(flag, " ")
			return value
		}
	}
	return ""
}
