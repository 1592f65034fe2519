package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Other tools spell -v and -o differently. The flag library has neither optional values nor aliases with a value, so these
// spellings are translated before it runs. It would reject each of them, so no valid command line changes its meaning.
var (
	verbositySpellings = map[string]string{"v": "-v=1", "verbose": "-v=1", "vv": "-v=2", "debug": "-v=2", "vvv": "-v=6"}
	formatFlags        = []string{"output", "w", "write-out", "f", "format"}
	formatSpellings    = map[string]string{
		"json": "json", "yaml": "yaml", "html": "html", "env": "env", "text": "text", "table": "text", "simple": "text", "pretty": "text",
	}
)

// token is a flag with its value, or a single other word.
type token struct {
	words     []string
	flag      string // the name without dashes, or "" if this is no flag
	isCommand bool
	isUnknown bool // a flag that the command does not have
	isSwitch  bool // a flag that needs no value
}

// tokenize splits the arguments as the flag library will, and also returns the command that they name.
func tokenize(root *cli.Command, args []string) (tokens []token, c *cli.Command) {
	c = root
	flags := root.Flags
	for len(args) > 0 {
		t := token{words: args[:1]}
		precedesCommand := len(args) > 1 && c.Command(args[1]) != nil && !c.SkipFlagParsing
		switch sub := c.Command(args[0]); {
		case args[0] == "--" && precedesCommand:
			t.flag = "-" // the library still parses the flags of that command
		case args[0] == "--", c.SkipFlagParsing:
			t.words = args
		case sub != nil:
			t.isCommand = true
			c = sub
			flags = slices.Concat(sub.Flags, flags)
		case strings.HasPrefix(strings.TrimSpace(args[0]), "-"):
			t = flagAt(args, flags)
		}

		tokens = append(tokens, t)
		args = args[len(t.words):]
	}

	return tokens, c
}

func flagAt(args []string, flags []cli.Flag) token {
	name, _, hasValue := strings.Cut(strings.TrimLeft(strings.TrimSpace(args[0]), "-"), "=")
	known := findFlag(flags, name)
	t := token{words: args[:1], flag: name, isUnknown: known == nil}
	_, isBool := known.(*cli.BoolFlag)
	t.isSwitch = isBool || t.isHelp()
	if hasValue || len(args) == 1 {
		return t
	}

	takesNext := slices.Contains(formatFlags, name)
	if name == "v" {
		_, err := strconv.ParseInt(args[1], 0, 0)
		takesNext = err == nil
	} else if known != nil {
		takesNext = known.(cli.DocGenerationFlag).TakesValue()
	}

	if takesNext {
		t.words = args[:2]
	}

	return t
}

func findFlag(flags []cli.Flag, name string) cli.Flag {
	for _, f := range flags {
		if slices.Contains(f.Names(), name) {
			return f
		}
	}
	return nil
}

func (t token) value() (string, bool) {
	_, value, hasValue := strings.Cut(strings.Join(t.words, "="), "=")
	return value, hasValue
}

// asVerbosity returns the -v that the token stands for, or "".
func (t token) asVerbosity() string {
	_, hasValue := t.value()
	hasOwnMeaning := !t.isUnknown && t.flag != "v"
	if hasValue || hasOwnMeaning {
		return ""
	}
	return verbositySpellings[t.flag]
}

// asFormat returns the value of -o that the token stands for, or "".
func (t token) asFormat() string {
	switch value, hasValue := t.value(); {
	case !t.isUnknown:
		return ""
	case slices.Contains(formatFlags, t.flag):
		return formatSpellings[value]
	case !hasValue && (t.flag == "json" || t.flag == "ojson"):
		return "json"
	}
	return ""
}

// isHelp reports the flag that the library adds only when it runs.
func (t token) isHelp() bool { return t.flag == "help" || t.flag == "h" }

// isSwitchWithoutValue reports a switch such as --yes=$EMPTY. It counts as not given, because a variable that is not set must
// not give consent, and must not keep a member down either. The flag library would reject it.
func (t token) isSwitchWithoutValue() bool {
	value, hasValue := t.value()
	return t.isSwitch && hasValue && environ.IsBlank(value)
}

// respell returns the arguments with -v and -o as the flag library expects them, and without empty switches.
func respell(root *cli.Command, args []string) (respelled []string) {
	tokens, c := tokenize(root, args)
	hasFormats := findFlag(c.Flags, "o") != nil

	var formats []string // -o belongs to the command, whereas etcdctl also takes -w before it
	afterCommand := 0
	for _, t := range tokens {
		switch {
		case t.asVerbosity() != "":
			respelled = append(respelled, t.asVerbosity())
		case t.asFormat() != "" && hasFormats:
			formats = append(formats, "-o="+t.asFormat())
		case !t.isSwitchWithoutValue():
			respelled = append(respelled, t.words...)
		}
		if t.isCommand {
			afterCommand = len(respelled)
		}
	}

	return slices.Insert(respelled, afterCommand, formats...)
}
