package help

import (
	"embed"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// Scripts has a script for each shell, which asks elastic-etcd complete. Those of
// the flag library know no values, and the one for bash needs bash-completion.
//
//go:embed completion
var Scripts embed.FS

// aFile stands for files and directories, which the shell completes itself.
const aFile = "<file>\t\n"

// Complete returns what may stand in place of the last word, which can be incomplete.
func Complete(root *cli.Command, words []string) []string {
	if len(words) == 0 {
		return nil
	}
	at, last := root, words[len(words)-1]
	flag := "" // whose value is next
	for _, word := range words[:len(words)-1] {
		sub := at.Command(word)
		switch {
		case flag != "":
			flag = ""
		case strings.HasPrefix(word, "-"):
			if valueOf(root, at, word) != "" {
				flag = word
			}
		case sub != nil:
			at = sub
		}
	}
	return slices.DeleteFunc(wordsAt(root, at, flag, last), func(line string) bool {
		return line != aFile && !strings.HasPrefix(line, last)
	})
}

func wordsAt(root, at *cli.Command, flag, last string) []string {
	name, _, valued := strings.Cut(last, "=")
	switch {
	case flag != "":
		return choices(valueOf(root, at, flag), "")
	case !strings.HasPrefix(last, "-"):
		return append(commandLines(at), choices(argumentOf(at), "")...)
	case valued:
		return choices(valueOf(root, at, name), name+"=")
	}
	return flagLines(root, at, len(last) > 1 && last[1] != '-')
}

// choices returns the values that a word such as text|json or FILE stands for.
func choices(word, before string) []string {
	if word == "FILE" || word == "DIRECTORY" {
		return []string{aFile}
	}
	if !strings.Contains(word, "|") || word != strings.ToLower(word) { // NAME|ID
		return nil
	}
	var lines []string
	for value := range strings.SplitSeq(word, "|") {
		lines = append(lines, before+value+"\t\n")
	}
	return lines
}

func commandLines(at *cli.Command) []string {
	var lines []string
	for _, c := range Documented(at) {
		lines = append(lines, c.Name+"\t"+c.Usage+"\n")
	}
	return lines
}

// lastArgument matches the end of a usage text that is no value of a flag.
var lastArgument = regexp.MustCompile(`(?: [a-z][^ ]*|\]) \[?([^] ]+)\]?$`)

func argumentOf(c *cli.Command) string {
	if m := lastArgument.FindStringSubmatch(c.UsageText); m != nil {
		return strings.TrimSuffix(m[1], "...")
	}
	return ""
}

// flagLines returns the flags with two dashes, or with one if the user typed one.
func flagLines(root, at *cli.Command, oneDash bool) []string {
	var lines []string
	for _, f := range flagsOf(root, at) {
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
func flagsOf(root, at *cli.Command) []cli.Flag {
	if at == root || !TakesGlobalOptions(at) {
		return at.Flags
	}
	global := slices.DeleteFunc(slices.Clone(root.Flags), func(f cli.Flag) bool { return f.(cli.LocalFlag).IsLocal() })
	return append(slices.Clone(at.Flags), global...)
}

// valueOf returns the word for the value of a flag, "" for none.
func valueOf(root, at *cli.Command, dashed string) string {
	for _, f := range flagsOf(root, at) {
		if slices.Contains(f.Names(), strings.TrimLeft(dashed, "-")) {
			flag, _ := flagHelp(f)
			_, value, _ := strings.Cut(flag, " ")
			return value
		}
	}
	return ""
}
