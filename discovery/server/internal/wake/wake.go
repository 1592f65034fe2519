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
func (w *Tokens) Subscribe(token string) (<-chan struct{}, func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byToken == nil {
		w.byToken = map[string]map[chan struct{}]struct{}{}
	}
	if w.byToken[token] == nil {
		w.byToken[token] = map[chan struct{}]struct{}{}
	}
	ch := make(chan struct{}, 1)
	w.byToken[token][ch] = struct{}{}
	return ch, func() { w.unsubscribe(token, ch) }
}

func (w *Tokens) unsubscribe(token string, ch chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byToken[token], ch)
	if len(w.byToken[token]) == 0 {
		delete(w.byToken, token)
	}
}

// Notify tells the subscribers that a token has changed. It never blocks: a subscriber that has not
// received the previous notification yet will read the newest state anyway.
func (w *Tokens) Notify(token string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wakeUp(w.byToken[token])
}

// NotifyAll tells all subscribers that their token may have changed.
func (w *Tokens) NotifyAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, waiting := range w.byToken {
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
func (w *Tokens) Waiting() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.byToken)
}
