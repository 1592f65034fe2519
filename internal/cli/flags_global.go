package cli

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

// decision returns the global flags that affect the decision whether this host bootstraps, joins or resumes.
func (b flagBuilder) decision() []cli.Flag {
	return b.global(settings.FleetSection, settings.HostSection, settings.SourceSection,
		settings.MembershipSection, settings.AccessSection, settings.V3DiscoverySection)
}

// logging returns the flags of glog, which the original elastic-etcd of 2016 used. The hidden ones
// are accepted for compatibility, and some of them are ignored.
func (b flagBuilder) logging() []cli.Flag {
	o := &b.term.logOptions
	level := []cli.Flag{
		&cli.IntFlag{
			Name:        "v",
			Destination: &o.Verbosity,
			Usage:       "log `level`: 0 logs decisions, 2 also observations, 6 everything; -v alone shows the log and all details at a terminal",
		},
	}
	others := []cli.Flag{
		&cli.StringFlag{Name: "log_dir", Destination: &o.Dir, Usage: "also write the log to elastic-etcd.log in this `directory`"},
		&cli.StringFlag{Name: "stderrthreshold", Destination: &o.StderrThreshold, Value: "INFO", Hidden: true},
		&cli.BoolFlag{Name: "logtostderr", Destination: &o.ToStderr, Hidden: true},
		&cli.BoolFlag{Name: "alsologtostderr", Destination: &o.AlsoToStderr, Hidden: true},
		tracked(&o.VModule, &cli.StringFlag{Name: "vmodule", Hidden: true}),
		tracked(&o.BacktraceAt, &cli.StringFlag{Name: "log_backtrace_at", Value: ":0", Hidden: true}),
	}
	return help.Group(string(settings.LoggingSection), slices.Concat(level, b.global(settings.LoggingSection), others)...)
}

// global returns the flags for these sections of the table of options.
func (b flagBuilder) global(sections ...settings.Section) (flags []cli.Flag) {
	for _, o := range b.table {
		if slices.Contains(sections, o.Section) {
			flags = append(flags, b.flagOf(o))
		}
	}
	return flags
}

func (b flagBuilder) flagOf(o settings.Option) cli.Flag {
	switch field := o.Value.(type) {
	case settings.Field[bool]:
		return bindFlag(b, &cli.BoolFlag{}, o, field)
	case settings.Field[int]:
		return bindFlag(b, &cli.IntFlag{}, o, field)
	case settings.Field[time.Duration]:
		return bindFlag(b, &cli.DurationFlag{}, o, field)
	}

	f := &cli.StringFlag{}
	field := o.Value.(settings.Field[string])
	if o.Repeats {
		f.Validator = listExtender(field.To)
	}
	if o.IsKeyword {
		f = anyCase(f)
	}

	return bindFlag(b, f, o, field)
}

// bindFlag makes f the flag of an option, and returns it.
func bindFlag[T settings.Scalar, C any, V cli.ValueCreator[T, C]](
	b flagBuilder, f *cli.FlagBase[T, C, V], o settings.Option, field settings.Field[T],
) cli.Flag {
	f.Name = o.Name
	f.Usage = o.Usage
	f.Category = string(o.Section)
	f.Hidden = o.Hidden
	f.Local = o.Section == settings.OutputSection

	f.Destination = field.To
	f.Value = field.Default
	if !o.NoVariable {
		f.Sources = b.variable(o.Name)
	}

	if o.Given != nil {
		return tracked(o.Given, f)
	}

	return f
}

// listExtender returns a validator that collects the values of a repeated flag in a comma-separated list. An empty value
// clears the list.
func listExtender(list *string) func(string) error {
	var given []string
	return func(value string) error {
		if value == "" {
			given = nil
		} else if !slices.Contains(given, value) {
			given = append(given, value)
		}
		*list = strings.Join(given, ",")
		return nil
	}
}
