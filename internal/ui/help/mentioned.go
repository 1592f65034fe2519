package help

import (
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// longFlag matches a flag in a help text.
var longFlag = regexp.MustCompile(`--[a-z][a-z0-9_-]*`)

// MentionedGlobalFlags returns the global flags that a command's usage line mentions, and those that
// only its description or examples mention. The command's help page describes both, so that the
// reader does not have to search for them among all global flags.
func MentionedGlobalFlags(c *cli.Command, global []cli.Flag) (inUsage, inDescription []cli.Flag) {
	if !TakesGlobalOptions(c) {
		return nil, nil
	}
	global = without(global, c.Flags)
	inUsage = flagsMentionedIn(c.UsageText, global)
	return inUsage, flagsMentionedIn(c.Description, without(global, inUsage))
}

// exampleFlags returns the flags of sub that the examples on the page of its parent use.
func exampleFlags(parentName string, parent, sub *cli.Command) []cli.Flag {
	var calls string
	for line := range strings.Lines(parent.Description) {
		if strings.HasPrefix(line, "   "+parentName+" "+sub.Name+" ") {
			calls += line
		}
	}
	return flagsMentionedIn(calls, sub.Flags)
}

// flagsMentionedIn returns those of the flags that occur in text.
func flagsMentionedIn(text string, flags []cli.Flag) []cli.Flag {
	words := longFlag.FindAllString(text, -1)
	return slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return !slices.Contains(words, Dashed(f.Names()[0])) })
}

// without returns the flags whose name is not that of an excluded flag.
func without(flags, excluded []cli.Flag) []cli.Flag {
	names := FlagNames(excluded)
	return slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return slices.Contains(names, f.Names()[0]) })
}
