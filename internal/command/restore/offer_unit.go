package restore

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// RunInUnit is restore --offer. It fills in Mailbox and Unit, and calls Run. The parameter inherited is the environment
// that systemd has passed to this process.
func (o *Offering) RunInUnit(ctx context.Context, t *etcdunit.Target, inherited environ.Vars) (err error) {
	// A second process would take the restore of the first for an interrupted one, and release the request.
	unit := generator.RestoreUnit(t.Name)
	var own generator.State
	if t.Manager != nil {
		if own, err = t.Manager.State(ctx, unit); err != nil {
			return exit.NotNow(err)
		}
	}
	if own.Invocation == "" || own.Invocation != inherited.Get("INVOCATION_ID") {
		return exit.Usagef("--offer runs only in the unit that starts together with etcd on a host with --group and a token in a bucket")
	}
	if o.Mailbox, err = OpenMailbox(o.Host.Settings); err != nil {
		o.Host.Reporter.Log.Infof("this host offers no restore: %v", err)
		return nil
	}
	o.Unit = stoppableUnit(t.Name)
	o.Run(ctx)
	return nil
}

// stoppableUnit is the name of etcd's unit. It implements EtcdUnit.
type stoppableUnit string

func (u stoppableUnit) Stop(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := os.WriteFile(generator.RestoreStoppedFile(string(u)), nil, 0o644); err != nil {
		return err
	}
	return m.StopAndWait(ctx, string(u))
}

func (u stoppableUnit) Resume(ctx context.Context) error {
	stopped := generator.RestoreStoppedFile(string(u))
	if _, err := os.Stat(stopped); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := m.Restart(ctx, string(u)); err != nil {
		return err
	}
	return os.Remove(stopped)
}
