package host

import (
	"context"
	"time"
)

// follower is a source that tells of new registrations.
type follower interface {
	Follow(ctx context.Context, told func())
}

// Wait waits for d, or until another founder has registered. It reports whether time is
// left.
func (w *Host) Wait(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
	case <-w.registrations(ctx):
	}
	return true
}

// registrations returns a channel that tells of new ones, nil if no founder is missing. It
// tells as often as founders are missing, whatever the service sends.
func (w *Host) registrations(ctx context.Context) <-chan struct{} {
	source, can := w.Sources.Founding.(follower)
	d := w.Last.Discovery
	if missing := min(d.Size, maxFollowed) - len(d.Entries); w.registered == nil && can && missing > 0 {
		w.registered = make(chan struct{}, missing)
		go follow(ctx, source, w.registered)
	}
	return w.registered
}

// follow tells of registrations until the channel has had as many as it can hold.
func follow(ctx context.Context, source follower, news chan<- struct{}) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	told := 0
	source.Follow(ctx, func() {
		news <- struct{}{}
		if told++; told == cap(news) {
			enough()
		}
	})
}
