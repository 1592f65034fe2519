package checkconfig

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// bootstrapFindings warns of a list from DNS that cannot bootstrap a cluster.
func (c Checker) bootstrapFindings(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	s, err := c.Settings(ctx, conf) // configFindings reports the error
	if err != nil || !s.Policy.WhenEmpty || !s.LacksSizeForDNS() {
		return nil
	}
	return []conffile.Finding{{Place: placeOf(conf, "hosts"), Text: settings.DNSNeedsSize, Warning: true}}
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
