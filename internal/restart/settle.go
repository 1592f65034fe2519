package restart

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/pause"
)

// Settle gives clients as much time after a leadership transfer as a restart does. Call it before
// anything else that makes the former leader stop serving.
func Settle(ctx context.Context) { pause.For(ctx, settleTime) }
