package confload

import (
	"errors"
	"flag"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// applyFlags are the flags of apply that are not global options, and that have a variable.
var applyFlags = []string{
	"runtime-dir", "env-file", "standby", "metrics-dir",
	"daily-snapshot", "snapshot-bucket", "snapshot-budget", "snapshot-every", "snapshot-recipient",
}

// CheckHook returns an error if apply would reject the command line of the hook. c may be nil.
func CheckHook(c *conffile.Config) error {
	if !c.HasHook() {
		return nil
	}
	options := settings.Defaults(c.Root)
	return checkHookFlags(c, options.Table(c.Root))
}

func checkHookFlags(c *conffile.Config, global []settings.Option) error {
	var known []string
	for _, o := range global {
		known = append(known, o.Variable())
	}
	for _, name := range applyFlags {
		known = append(known, environ.OfFlag(name))
	}

	variables, args := c.HookLine()
	for _, variable := range variables {
		name, _, _ := strings.Cut(variable, "=")
		if !slices.Contains(known, name) {
			flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, environ.Prefix), "_", "-"))
			return exit.Usagef("the hook of %s has --%s, which is no flag of elastic-etcd apply, so etcd would not start", c.Unit, flag)
		}
	}

	if err := checkApplyArgs(args); err != nil {
		return exit.Usagef("elastic-etcd apply would reject the hook of %s, so etcd would not start: %v", c.Unit, err)
	}
	return nil
}

// checkApplyArgs parses the arguments of a hook as the flag library would. It finds the mistakes that
// conffile.ParseHookFlags tolerates: a missing value, or a word that belongs to no flag.
func checkApplyArgs(args []string) error {
	set := flag.NewFlagSet("apply", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	for _, name := range environ.Switches() {
		set.BoolFunc(name, "", checkSwitch)
	}

	flags := conffile.ParseHookFlags(args)
	for _, f := range flags {
		if set.Lookup(f.Name) == nil && f.Name != "" {
			set.String(f.Name, "", "")
		}
	}

	if err := set.Parse(args); err != nil {
		return err
	}
	if set.NArg() > 0 {
		return exit.Usagef("%q belongs to no flag: a switch takes its value after =, and a comment needs a line of its own", set.Arg(0))
	}
	return settings.CheckYesOrNo("daily-snapshot", strings.ToLower(flags.Get("daily-snapshot")))
}

func checkSwitch(value string) error {
	if _, err := strconv.ParseBool(value); err != nil && !environ.IsBlank(value) {
		return errors.New("it is not true or false")
	}
	return nil
}
