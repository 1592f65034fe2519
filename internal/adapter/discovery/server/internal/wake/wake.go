// Package wake notifies goroutines that are waiting for a discovery token to change. Both stores of
// the discovery service use it to implement Store.Wait.
package wake

import "sync"

// Tokens notifies goroutines that wait for a change of a token. The zero value is ready
// to use. Only tokens with subscribers use memory.
type Tokens struct {
	mu      sync.Mutex
	byToken map[string]map[chan struct{}]struct{}
}

// Subscribe returns a channel that receives a value after the token has changed, and a function
// that ends the subscription. Several changes may be coalesced into one value.
func (t *Tokens) Subscribe(token string) (<-chan struct{}, func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byToken == nil {
		t.byToken = map[string]map[chan struct{}]struct{}{}
	}
	if t.byToken[token] == nil {
		t.byToken[token] = map[chan struct{}]struct{}{}
	}
	ch := make(chan struct{}, 1)
	t.byToken[token][ch] = struct{}{}
	return ch, func() { t.unsubscribe(token, ch) }
}

func (t *Tokens) unsubscribe(token string, ch chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byToken[token], ch)
	if len(t.byToken[token]) == 0 {
		delete(t.byToken, token)
	}
}

// Notify tells the subscribers that a token has changed. It never blocks: a subscriber that has not
// received the previous notification yet will read the newest state anyway.
func (t *Tokens) Notify(token string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	wakeUp(t.byToken[token])
}

// NotifyAll tells all subscribers that their token may have changed.
func (t *Tokens) NotifyAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, waiting := range t.byToken {
		wakeUp(waiting)
	}
}

func wakeUp(waiting map[chan struct{}]struct{}) {
	for ch := range waiting {
		select {
		case ch <- struct{}{}:
		default:
		}
	}
}

// Waiting returns the number of tokens with subscribers.
func (t *Tokens) Waiting() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byToken)
}
