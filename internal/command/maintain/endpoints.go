package maintain

import (
	"cmp"
	"context"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/sys/program"
)

// writeEndpoints keeps the endpoints file up to date, if one is configured. If the program of --endpoints-run failed
// earlier, it is run again, even while the cluster does not answer.
func writeEndpoints(ctx context.Context, r *Run) error {
	file := r.Endpoints
	if file.Path == "" {
		return nil
	}

	err := file.Format.Check("--endpoints-format", "--endpoints-variable")
	if err != nil {
		return err
	}

	if file.Program, err = program.Trusted("--endpoints-run", file.Program); err != nil {
		return err
	}

	state, err := file.ReadState()
	if err != nil {
		return err
	}

	list, listErr := r.voterEndpoints()
	if listErr == nil {
		changed := file.IsOutdated(list)
		if r.DryRun {
			state.Pending = state.Pending || changed
		} else if _, err := file.Write(list, &state); err != nil {
			return err
		}
		if changed {
			r.RecordAction("write %s to %s", strings.Join(list.URLs, ","), file.Path)
			for _, why := range list.Omitted {
				r.Host.Log().Warn("left out: " + why)
			}
		}
	}

	ran := state.Pending && file.Program != ""
	if !r.DryRun {
		ran, err = file.Notify(ctx, state)
	}

	if ran {
		r.RecordAction("run %s", file.Program)
	}

	return cmp.Or(err, listErr)
}

func (r *Run) voterEndpoints() (endpoints.List, error) {
	o, err := r.observation()
	if err != nil {
		return endpoints.List{}, err
	}
	return endpoints.OfMember(r.Host.Settings().Policy, o, endpoints.SpeaksTLS(r.Host.Settings()))
}
