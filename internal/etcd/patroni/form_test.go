package patroni

import (
	"errors"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestForms(t *testing.T) {
	elsewhere := Cluster{Dir: "/postgresql-common/15-main", Scope: "15-main", Nodes: []Node{{Version: Version{3, 0, 2}}}}
	local := elsewhere
	local.Local = Local{File: "/etc/patroni/15-main.yml", Units: []string{"patroni@15-main"}}
	refusal := func(v Verdict) *advice.Form {
		refused, _ := errors.AsType[*exit.Error](v.Refusal(v.NeedPause()))
		return refused.Form
	}

	forms := map[string]*advice.Form{
		"restart":   refusal(Verdict{Exposed: []Cluster{local}}),
		"elsewhere": refusal(Verdict{Exposed: []Cluster{elsewhere}}),
		"auth":      refusal(Verdict{Exposed: []Cluster{local}, Change: Change{EnablesAuth: true}}),
		"obstacle":  refusal(Verdict{Obstacles: []Obstacle{{Cluster: local, Certain: true, New: true}}}),
		"stop":      Verdict{Exposed: []Cluster{local}}.notices()[0].Form,
		"outage":    Verdict{Interrupted: []Cluster{local}}.notices()[0].Form,
		"reminder":  Verdict{Paused: []Cluster{elsewhere}}.Reminders()[0].Form,
	}
	datadriven.RunTest(t, "testdata/forms.txt", func(_ *testing.T, d *datadriven.TestData) string {
		return screen.Terminal{Width: 80}.Render(screen.DrawFunc(func(p *screen.Page) { p.Form(screen.Bad, *forms[d.Cmd]) }))
	})
}
