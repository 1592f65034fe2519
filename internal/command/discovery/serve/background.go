package serve

import (
	"context"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// startWatchdog reads from the store periodically, and notifies systemd's watchdog whenever a read
// returns, even with an error: a restart helps against a store that hangs, but not against one that
// fails.
func startWatchdog(store server.Store) (stop func()) {
	every, err := daemon.SdWatchdogEnabled(false)
	if err != nil || every == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for {
			sleep.For(ctx, every/2)
			if ctx.Err() != nil {
				break
			}
			_, _ = store.Load(ctx, "")
			logging.Notify(daemon.SdNotifyWatchdog)
		}
	}()
	return cancel
}

// expiryInterval is the time between two searches for expired tokens.
const expiryInterval = time.Hour

// startExpiry deletes expired tokens in the background until stop is called. After each search it calls the function
// count with the number of deleted tokens.
func startExpiry(ages server.Ages, store server.Store, count func(int), log *logrus.Logger) (stop func()) {
	if ages == (server.Ages{}) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		server.ExpireEvery(ctx, store, ages, expiryInterval, func(n int, err error) {
			count(n)
			if n > 0 {
				log.Infof("deleted %d expired discovery tokens", n)
			}
			if err != nil {
				log.Error(err)
			}
		})
	}()
	return func() { cancel(); <-done }
}
