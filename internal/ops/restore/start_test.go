package restore

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// failingUnit is a systemd whose unit fails to start, and then has this status.
type failingUnit struct {
	etcdunit.Manager
	status string
}

func (failingUnit) Unit(context.Context, string) (generator.Unit, error) {
	return generator.Unit{}, nil
}
func (failingUnit) StopAndWait(context.Context, string) error { return nil }
func (failingUnit) Enable(context.Context, ...string) error   { return nil }
func (failingUnit) Start(context.Context, string) error       { return errors.New("failed") }

func (u failingUnit) State(context.Context, string) (generator.State, error) {
	return generator.State{Status: u.status}, nil
}

func TestFailedJoinNamesItsCause(t *testing.T) {
	for status, want := range map[string]string{
		"not now (data-no-space, exit 75): 2 MB are free; what to do: free space": "2 MB are free (data-no-space); what to do: free space",
		"refused (name-in-use, exit 78): the name is taken":                       "(name-in-use); what to do: remove that cause",
		"": "elastic-etcd plan",
	} {
		unit := &etcdunit.Target{Name: "etcd.service", Manager: failingUnit{status: status}}
		err := StartToJoin(t.Context(), unit, joiner.Disk{State: joiner.DiskFresh})
		if exit.Code(err) != joiner.ExitNotNow || !strings.Contains(err.Error(), want) {
			t.Errorf("after %q: got %v, want exit status 75 and %q", status, err, want)
		}
	}
}
