package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// flagBuilder defines the flags that several commands share, and the flags that a variable can set.
type flagBuilder struct {
	in     *input
	term   *terminal         // stores -o and the logging flags
	table  []settings.Option // of in.options
	prefix string            // see withPrefix
}

// withPrefix returns a builder whose flags have the variable of the flag PREFIX+NAME. That keeps the variables of one
// command from colliding with those of the global flags.
func (b flagBuilder) withPrefix(prefix string) flagBuilder {
	b.prefix = prefix
	return b
}

// string returns a flag that can also be set by its environment variable. The same goes for
// int, bool and duration.
func (b flagBuilder) string(to *string, name, value, usage string) *cli.StringFlag {
	return &cli.StringFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

func (b flagBuilder) int(to *int, name string, value int, usage string) *cli.IntFlag {
	return &cli.IntFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

func (b flagBuilder) bool(to *bool, name string, value bool, usage string) *cli.BoolFlag {
	return &cli.BoolFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

func (b flagBuilder) duration(to *time.Duration, name string, value time.Duration, usage string) *cli.DurationFlag {
	return &cli.DurationFlag{Name: name, Destination: to, Value: value, Usage: usage, Sources: b.variable(name)}
}

// anyCase returns the flag f, whose value is one of a few words, modified so that it stores the value in lower case.
func anyCase(f *cli.StringFlag) *cli.StringFlag {
	f.Validator = func(word string) error { // unlike Action, it also runs in readVariables
		*f.Destination = strings.ToLower(word)
		return nil
	}
	return f
}

// tracked returns the flag f, modified so that *set becomes true if the flag is given on the command
// line or by a variable.
func tracked[T, C any, V cli.ValueCreator[T, C]](set *bool, f *cli.FlagBase[T, C, V]) cli.Flag {
	validate := f.Validator
	f.Validator = func(value T) error {
		*set = true
		if validate == nil {
			return nil
		}
		return validate(value)
	}
	return f
}

// config is a flag of every command that reads the configuration of the host.
func (b flagBuilder) config() cli.Flag {
	const usage = "`yes|no`: take the defaults of all flags from this host's configuration"
	return anyCase(b.string(&b.in.config, "config", "yes", usage))
}

// snapshotSettings are the flags that setup and a hook pass on to the timers.
func (b flagBuilder) snapshotSettings() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "snapshot-bucket", Usage: snapshotBucketUsage, Sources: b.variable("snapshot-bucket")},
		&cli.StringFlag{Name: "snapshot-budget", Usage: snapshotBudgetUsage, Sources: b.variable("snapshot-budget")},
		&cli.StringFlag{Name: "snapshot-every", Usage: snapshotEveryUsage, Sources: b.variable("snapshot-every")},
		&cli.StringFlag{Name: "snapshot-recipient", Sources: b.variable("snapshot-recipient"),
			Usage: "encrypt snapshots to this age public `key`, or to the keys in this file; use commas for several"},
	}
}

// unit is a flag of the commands for a host whose etcd runs in a unit.
func (b flagBuilder) unit() cli.Flag {
	return b.unitWithUsage("systemd `unit` that runs etcd; flags default to its settings")
}

// hookedUnit is --unit for a command that needs only the host's configuration.
func (b flagBuilder) hookedUnit() cli.Flag {
	return b.unitWithUsage("systemd `unit` whose configuration to use, if several have a hook")
}

func (b flagBuilder) unitWithUsage(usage string) cli.Flag {
	return tracked(&b.in.unitGiven, b.unitName(&b.in.unit, "", usage))
}

// unitName returns a flag --unit that stores the full name of a unit, even if ".service" was omitted.
func (b flagBuilder) unitName(to *string, value, usage string) *cli.StringFlag {
	f := b.string(to, "unit", value, usage)
	f.Validator = func(name string) error { // unlike Action, it also runs in readVariables
		*to = generator.CompleteUnit(name)
		return nil
	}
	return f
}

// format returns -o, which offers text, JSON and these further formats. Any other value is rejected before the command runs.
func (b flagBuilder) format(more ...output.Format) cli.Flag {
	names := []string{string(output.Text), string(output.JSON)}
	for _, f := range more {
		names = append(names, string(f))
	}

	last := len(names) - 1
	return &cli.StringFlag{
		Name:        "o",
		Destination: (*string)(&b.term.Format),
		Value:       names[0],
		Usage:       "`" + strings.Join(names, "|") + "`: output format",
		Action: func(_ context.Context, _ *cli.Command, chosen string) error {
			if !slices.Contains(names, chosen) {
				return exit.Usagef("-o=%s is not %s or %s", chosen, strings.Join(names[:last], ", "), names[last])
			}
			return nil
		},
	}
}

// variable is a cli.ValueSource: one variable of an environment.
type variable struct {
	name string
	of   *environ.Vars // a pointer, because the host's configuration is added to the environment after the flags are defined
}

// Lookup returns the value.
func (v variable) Lookup() (string, bool) { return v.of.Lookup(v.name) }

// IsFromEnv makes help pages show the name.
func (v variable) IsFromEnv() bool { return true }

// Key returns the name.
func (v variable) Key() string { return v.name }

// String names the source in messages about a bad value.
func (v variable) String() string { return fmt.Sprintf("environment variable %q", v.name) }

// GoString keeps %#v from printing the whole environment, which may contain a password.
func (v variable) GoString() string { return v.String() }

// variable returns the environment variable of a flag: ELASTIC_ETCD_ followed by the flag's name in
// upper case.
func (b flagBuilder) variable(flag string) cli.ValueSourceChain {
	return cli.NewValueSourceChain(variable{environ.OfFlag(b.prefix + flag), &b.in.env})
}

// readVariables sets each flag that is still unset from its variable.
func readVariables(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PostParse(); err != nil {
			return help.UsageError(err, nil).About(f.Names()[0])
		}
	}
	return nil
}

// ignorePatroniFlag returns --ignore-patroni, a flag of every command that restarts members or enables
// authentication.
func ignorePatroniFlag(to *bool) cli.Flag {
	return &cli.BoolFlag{
		Name:        "ignore-patroni",
		Destination: to,
		Usage:       "continue even if an old version of Patroni might demote its primary, or fail at its next start",
	}
}

// setDefaults gives the flags of a command that is not on the command line their default values.
func setDefaults(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PreParse(); err != nil {
			return err
		}
	}
	return nil
}
