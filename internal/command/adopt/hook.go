package adopt

import (
	"context"
	"maps"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
)

// adoptHooked adopts a unit that runs apply as a hook. The hook says how to find the cluster, and keeps deciding each start,
// so the configuration gets only the unit's name and what the operator adds.
func (c Command) adoptHooked(ctx context.Context, t *etcdunit.Target, given Flags) (Report, error) {
	flags := Flags{"unit": t.Name}
	maps.Copy(flags, given)

	file := confwrite.File{By: command, Variables: flags.Variables()}
	return c.install(ctx, t, file, Report{Unit: t.Name, File: confwrite.Path})
}
