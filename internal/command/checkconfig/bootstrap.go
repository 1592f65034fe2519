package checkconfig

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// bootstrapFindings warns of settings that could bootstrap a second cluster, or that cannot bootstrap the first.
func (c Checker) bootstrapFindings(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	s, err := c.Settings(ctx, conf)
	switch {
	case err != nil: // configFindings reports it
		return nil
	case s.Sources.HasStandingNew():
		text := "the " + settings.StandingNewText + ": " + settings.StandingNewRemedy
		return []conffile.Finding{{Place: placeOf(conf, "initial-cluster-state"), Text: text, Warning: true}}
	case s.Policy.WhenEmpty && s.Sources.HostsMayGrow:
		text := "--bootstrap-when-empty does not bootstrap, because a DNS name in --hosts may stand for several hosts: " +
			"list the addresses, or write each host as NAME=HOST"
		return []conffile.Finding{{Place: placeOf(conf, "hosts"), Text: text, Warning: true}}
	}
	return nil
}

// placeOf says where the next start gets a flag from.
func placeOf(conf *conffile.Config, flag string) string {
	if _, origin, _ := conf.Stack().Lookup(environ.OfFlag(flag)); origin == conffile.FromKernel {
		return "/proc/cmdline"
	}
	if line := conf.Place(flag); line != "" {
		return line
	}
	return conf.Unit
}
