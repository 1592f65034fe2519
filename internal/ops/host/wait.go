package host

import (
	"context"
	"time"
)

// follower is a discovery source that can notify of new registrations.
type follower interface {
	Follow(ctx context.Context, notify func())
}

// Wait waits for d, or until another founder has registered. It returns false if ctx has ended.
func (h *Host) Wait(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-t.C:
	case <-h.watchRegistrations(ctx):
	}
	return true
}

// watchRegistrations returns a channel that signals new registrations. It starts the watch on the
// first call at which founders are missing, and returns nil until then. The channel signals at most
// once per missing founder, however many events the service sends.
func (h *Host) watchRegistrations(ctx context.Context) <-chan struct{} {
	source, ok := h.Sources.Founding.(follower)
	d := h.Last.Discovery
	if missing := min(d.Size, maxFollowed) - len(d.Entries); h.registered == nil && ok && missing > 0 {
		h.registered = make(chan struct{}, missing)
		go follow(ctx, source, h.registered)
	}
	return h.registered
}

// follow sends on events for each new registration, cap(events) times at most.
func follow(ctx context.Context, source follower, events chan<- struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	sent := 0
	source.Follow(ctx, func() {
		events <- struct{}{}
		if sent++; sent == cap(events) {
			cancel()
		}
	})
}
