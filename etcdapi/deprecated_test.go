package etcdapi

import "context"

// A program may still keep the result of Look as a Sight.
var _ func(*API, context.Context, Where) Sight = (*API).Look
