package discovery

import (
	"context"
	"time"

	client "go.etcd.io/etcd/client/v2"
)

// Follow watches the token with long polls, and calls notify for each registration that was made
// after the last Look. It returns when ctx is done, when a poll fails before its timeout, or if the
// service does not support long polls, and answers them immediately like an ordinary read.
func (v *V2) Follow(ctx context.Context, notify func()) {
	events := v.keys.Watcher(v.path, &client.WatcherOptions{AfterIndex: v.index.Load(), Recursive: true})
	for {
		start := time.Now()
		event, err := events.Next(ctx)
		timedOut := time.Since(start) >= requestTimeout
		switch {
		case ctx.Err() != nil, err != nil && !timedOut, err == nil && event.Action == "get":
			return
		case err == nil:
			notify()
		}
	}
}
