package checkconfig

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
)

// bucketFindings reports a host that may bootstrap by itself, and knows its bucket only from the cluster. That is a
// mistake in a draft that would bring this about. If the installed configuration has it too, it is only a warning,
// because it must not keep an operator from repairing the host.
func (c Checker) bucketFindings(ctx context.Context, conf *conffile.Config, s settings.Settings) []conffile.Finding {
	text := risk.OfOwnBucket(s.Report())
	if text == nil {
		return nil
	}

	isNew := false
	if installed := conffile.ReadHost(conf.Root).For(conf.Unit).Config; installed != nil {
		present, err := c.Settings(ctx, installed)
		isNew = err == nil && risk.OfOwnBucket(present.Report()) == nil
	}
	return []conffile.Finding{conffile.Finding{Warning: !isNew}.Saying(text)}
}
