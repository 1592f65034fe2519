package hosttest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Patroni is a cluster /service/pg1 of one node, which runs on another host. Without a Version, it has no keys.
type Patroni struct {
	Version         string
	Paused, AuthOff bool
	Unreadable      error
	// Elected is when the node took the leader key, which it renews every LoopWait. If it is zero, there is no leader.
	Elected time.Time
	// More has further keys below /service/pg1/, which replace those of the node.
	More map[string]string
}

// LoopWait is Patroni's default of loop_wait.
const LoopWait = 10 * time.Second

// AddPatroni adds a Patroni that is not paused, and switches auth on.
func (w *World) AddPatroni(t *testing.T, version string) *Patroni {
	p := &Patroni{Version: version}
	w.Parts.PatroniKeys, w.Parts.Root = p, t.TempDir()
	return p
}

// KeyValues implements patroni.Store.
func (p *Patroni) KeyValues(_ context.Context, _ joiner.ID, prefix string, _ int) (map[string][]byte, bool, error) {
	keys := map[string][]byte{
		"/service/pg1/config":      fmt.Appendf(nil, `{"pause":%t}`, p.Paused),
		"/service/pg1/members/db1": fmt.Appendf(nil, `{"api_url":"http://db1:8008/patroni","version":%q,"pause":%t}`, p.Version, p.Paused),
	}
	if !p.Elected.IsZero() {
		keys["/service/pg1/leader"] = []byte("db1")
	}

	for name, value := range p.More {
		keys["/service/pg1/"+name] = []byte(value)
	}

	maps.DeleteFunc(keys, func(name string, _ []byte) bool { return p.Version == "" || !strings.HasPrefix(name, prefix) })
	return keys, false, p.Unreadable
}

// KeyNames implements patroni.Store.
func (p *Patroni) KeyNames(ctx context.Context, id joiner.ID, prefix string, limit int) ([]string, bool, error) {
	keys, more, err := p.KeyValues(ctx, id, prefix, limit)
	return slices.Sorted(maps.Keys(keys)), more, err
}

// LeasedKeyNames implements patroni.Store.
func (p *Patroni) LeasedKeyNames(context.Context, joiner.ID, int) ([]string, bool, error) {
	return nil, false, nil
}

// TimeToLive implements patroni.Store.
func (p *Patroni) TimeToLive(context.Context, joiner.ID, string) (time.Duration, error) {
	return (3*LoopWait - p.SinceRenewal()).Truncate(time.Second), p.Unreadable
}

// SinceRenewal returns how long ago the node has renewed the leader key.
func (p *Patroni) SinceRenewal() time.Duration { return time.Since(p.Elected) % LoopWait }

// AuthIsOn implements patroni.Store.
func (p *Patroni) AuthIsOn(context.Context, joiner.ID) (bool, error) { return !p.AuthOff, nil }
