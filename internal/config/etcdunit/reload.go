package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// CheckReloadable returns an error if the host's configuration has become invalid since systemd last
// read it. A reload would then remove the ExecCondition= that is running now from the unit, and systemd would go on to
// start etcd without its settings.
func (t *Target) CheckReloadable() error {
	if !t.IsExecCondition || !t.Unit.Generated() {
		return nil
	}
	if _, err := conffile.Read(t.HostRoot); err != nil {
		return exit.Refused(fmt.Errorf("the configuration of this host was changed, and contains errors: "+
			"%s (correct them, then run: systemctl daemon-reload && systemctl restart %s)", format.OneLine(err), t.Name))
	}
	return nil
}

// MinReloadTimeout is the time that a reload gets even if the run has used up its --timeout.
const MinReloadTimeout = 10 * time.Second

// reloadWithRetry makes systemd read the drop-in. systemd 253 and later can limit the rate of
// reloads, so it retries until patience runs out.
func reloadWithRetry(ctx context.Context, reload func(context.Context) error, patience time.Duration, logf func(string, ...any)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := reload(ctx)
	for wait := time.Second; errors.Is(err, generator.ErrRateLimited); wait = min(2*wait, 10*time.Second) {
		text := fmt.Sprintf("%v: trying again in %s", err, wait)
		logf("%s", text)
		logging.NotifyWaiting(text)
		sleep.For(ctx, wait)
		if ctx.Err() != nil {
			break
		}
		err = reload(ctx)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, generator.ErrRateLimited), ctx.Err() != nil:
		return exit.NotNow(fmt.Errorf("%w: systemd has not read the drop-in; the next start of the unit tries again", err))
	}
	return exit.Unexpected(err)
}

// reloadSpace is the free space that systemd requires in /run/systemd, in bytes. With less, it
// refuses every reload, and etcd could not start.
const reloadSpace = 16 << 20

// checkFreeSpace returns an error if dir has less than need bytes free for a reload.
func checkFreeSpace(dir string, need uint64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return nil // if there is a problem, the reload will report it
	}
	free := fs.Bfree * uint64(fs.Bsize)
	if free >= need {
		return nil
	}
	return fmt.Errorf("%s has %d MB free, but systemd refuses to reload its units with less than %d MB: %w", dir, free>>20, need>>20, syscall.ENOSPC)
}

// Reload makes systemd run the generator and read all units again. It starts and stops nothing.
func (t *Target) Reload(ctx context.Context) error {
	return reloadWithRetry(ctx, t.Manager.Reload, 3*MinReloadTimeout, func(string, ...any) {})
}
