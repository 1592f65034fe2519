package firstaid

import (
	"context"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// RunningUnits returns the units that run an etcd.
func RunningUnits(ctx context.Context, m *generator.Manager) ([]string, error) {
	units, err := m.RunningEtcds(ctx)
	units = etcdproc.WithoutProxies("", units)
	if err == nil && len(units) == 0 { // the unit may start etcd through a script
		units = etcdproc.Units(etcdproc.Servers(""))
	}
	return units, err
}

// FindUnits returns the units that an operator is likely to mean by "this host's etcd": those that run, or else those
// that should. Its error is for an etcd that runs while no unit does, or whose unit is masked.
func FindUnits(ctx context.Context) ([]string, error) {
	if !generator.Booted() {
		return nil, nil
	}

	m, err := generator.Connect(ctx)
	if err != nil { // the command then says that nothing is configured
		return nil, nil
	}
	defer m.Close()

	if units, _ := RunningUnits(ctx, m); len(units) > 0 {
		return units, nil
	}
	if err := etcdproc.WithoutUnit(); err != nil {
		return nil, err
	}

	if AnswersOnLocalhost(ctx) { // by a gateway, a proxy or a tunnel, so a stopped unit is not what the operator means
		return nil, nil
	}

	instances, _ := m.EtcdInstances(ctx) // without them, --unit still works
	all := slices.Sorted(slices.Values(append(instances, generator.Host{}.EtcdUnits()...)))
	installed := etcdproc.WithoutProxies("", slices.Compact(all))

	// A host may have the unit of a package, which was never used, beside the operator's own.
	inUse := filter.Keep(installed, func(unit string) bool {
		state, _ := m.State(ctx, unit)
		return state.File == "enabled" || slices.Contains([]string{"failed", "activating"}, state.Active)
	})
	if len(inUse) > 0 {
		return inUse, nil
	}

	if state, _ := m.State(ctx, generator.DefaultUnit); state.Masked() && len(installed) == 0 {
		return nil, exit.NotNow(advice.Errorf("%s is masked, so etcd cannot start, and its settings cannot be read",
			generator.DefaultUnit)).WithHint(advice.Of("if this host should run etcd, unmask the unit, which does not "+
			"start it, and check again: `systemctl unmask %s && elastic-etcd doctor`", generator.DefaultUnit))
	}
	return installed, nil
}

// AnswersOnLocalhost reports whether an etcd answers where a command without any settings looks for one.
func AnswersOnLocalhost(ctx context.Context) bool {
	return answersAt(ctx, "http://localhost:2379") || answersAt(ctx, settings.DefaultPeerURL)
}

func answersAt(ctx context.Context, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/version", nil)
	if err != nil {
		return false
	}

	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Second}
	response, err := direct.Do(request)
	if err != nil {
		return os.IsTimeout(err) // a frozen etcd is found too
	}
	_ = response.Body.Close() // nothing was read
	return response.StatusCode == http.StatusOK
}
