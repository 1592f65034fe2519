package discovery

import (
	"context"
	"io"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
)

// Source is a discovery source that can bootstrap a cluster, because it determines the initial
// members.
type Source interface {
	// Look reads the current content of the source. If that fails, the Error field of the result
	// says why.
	Look(ctx context.Context) joiner.Discovery
	// Register creates a registration. It never overwrites an existing one.
	Register(ctx context.Context, e joiner.Entry) error
}

// Hinter is a discovery source that only returns addresses at which members may be running, and
// cannot bootstrap a cluster. Hint applies its own timeout.
type Hinter interface {
	Hint(ctx context.Context) joiner.Hint
}

// Several combines the discovery sources of one host: at most one that can bootstrap a cluster, and
// any number that only return addresses.
type Several struct {
	Bootstrapping Source // the source that can bootstrap a cluster, or nil
	Hints         []Hinter
}

// Look queries all sources concurrently.
func (s Several) Look(ctx context.Context) (joiner.Discovery, []joiner.Hint) {
	var d joiner.Discovery
	var hints []joiner.Hint
	if len(s.Hints) > 0 {
		hints = make([]joiner.Hint, len(s.Hints))
	}

	var wg sync.WaitGroup
	for i, h := range s.Hints {
		wg.Go(func() { hints[i] = h.Hint(ctx) })
	}

	if s.Bootstrapping != nil {
		d = s.Bootstrapping.Look(ctx)
	}

	wg.Wait()
	return d, hints
}

// Close closes the connections of the sources.
func (s Several) Close() {
	if c, ok := s.Bootstrapping.(io.Closer); ok {
		c.Close()
	}
}
