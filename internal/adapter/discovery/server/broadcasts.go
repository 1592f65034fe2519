package server

import (
	"context"
	"sync"
)

// broadcasts notifies long polls of changes to their token. Each change is read from the store only
// once, regardless of how many clients are waiting, because a single address may have thousands of
// long polls on a token with many registrations.
type broadcasts struct {
	store Store

	mu      sync.Mutex
	byToken map[string]*broadcast
}

// broadcast watches one token for as long as it has listeners. It keeps a copy of the token (a
// Directory, here called its state) in memory only until the listeners have received it.
type broadcast struct {
	listeners map[chan Directory]struct{}
	index     uint64             // of the newest change that was sent
	stop      context.CancelFunc // nil until the token is being watched
}

// listener waits for changes of a token.
type listener struct {
	broadcasts *broadcasts
	token      string
	broadcast  *broadcast
	updates    chan Directory // delivers the newest state; is closed if the store fails
}

// listen subscribes to a token. Call it before reading the token, so that no change is missed.
func (b *broadcasts) listen(token string) *listener {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byToken == nil {
		b.byToken = map[string]*broadcast{}
	}
	if b.byToken[token] == nil {
		b.byToken[token] = &broadcast{listeners: map[chan Directory]struct{}{}}
	}
	l := &listener{broadcasts: b, token: token, broadcast: b.byToken[token], updates: make(chan Directory, 1)}
	l.broadcast.listeners[l.updates] = struct{}{}
	return l
}

// leave ends the subscription. When the last listener leaves, the token is no longer watched.
func (l *listener) leave() {
	l.broadcasts.mu.Lock()
	defer l.broadcasts.mu.Unlock()
	delete(l.broadcast.listeners, l.updates)
	if len(l.broadcast.listeners) == 0 {
		l.broadcasts.remove(l.token, l.broadcast)
	}
}

// startFrom takes the state that the listener has read itself, and forwards it to the other
// listeners if it is new. If the token is not being watched yet, the watch starts from that state.
func (l *listener) startFrom(dir Directory) {
	l.broadcasts.mu.Lock()
	defer l.broadcasts.mu.Unlock()
	l.broadcast.publish(dir, l.updates)
	if l.broadcast.stop == nil {
		var ctx context.Context
		ctx, l.broadcast.stop = context.WithCancel(context.Background())
		go l.broadcasts.watch(ctx, l.token, l.broadcast, dir.Index)
	}
}

// next waits for a change. It returns false if the context ends first or the store
// fails.
func (l *listener) next(ctx context.Context) (Directory, bool) {
	select {
	case dir, ok := <-l.updates:
		return dir, ok
	case <-ctx.Done():
		return Directory{}, false
	}
}

func (b *broadcasts) watch(ctx context.Context, token string, t *broadcast, after uint64) {
	for {
		dir, err := b.nextChange(ctx, token, after)
		if err != nil {
			b.closeAll(token, t)
			return
		}
		b.mu.Lock()
		t.publish(dir, nil)
		b.mu.Unlock()
		after = dir.Index
	}
}

// closeAll closes all subscriptions to a token. Their clients then poll again.
func (b *broadcasts) closeAll(token string, t *broadcast) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for updates := range t.listeners {
		close(updates)
	}
	clear(t.listeners)
	b.remove(token, t)
}

func (b *broadcasts) nextChange(ctx context.Context, token string, after uint64) (Directory, error) {
	if err := b.store.Wait(ctx, token, after); err != nil {
		return Directory{}, err
	}
	return b.store.Load(ctx, token)
}

// remove removes a broadcast without listeners. The caller holds b.mu.
func (b *broadcasts) remove(token string, t *broadcast) {
	if b.byToken[token] == t {
		delete(b.byToken, token)
	}
	if t.stop != nil {
		t.stop()
	}
}

// publish sends a state to all listeners except the given one. It replaces any state that a
// listener has not received yet. The caller holds broadcasts.mu.
func (b *broadcast) publish(dir Directory, except chan Directory) {
	if dir.Index <= b.index {
		return
	}

	b.index = dir.Index
	for updates := range b.listeners {
		select {
		case <-updates:
		default:
		}
		if updates != except {
			updates <- dir
		}
	}
}
