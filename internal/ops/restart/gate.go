package restart

import "context"

type gateKey struct{}

// WithGate returns a context that carries a gate: a last check, which Run calls immediately before it asks systemd to
// restart etcd. If the gate returns an error, etcd keeps running, and Run undoes its preparations. A rolling operation
// uses this to check that its coordinator is still running, no matter which task calls Run.
func WithGate(ctx context.Context, gate func(context.Context) error) context.Context {
	return context.WithValue(ctx, gateKey{}, gate)
}

func hasGate(ctx context.Context) bool { return ctx.Value(gateKey{}) != nil }

// PassGate calls the gate of the context, if it has one.
func PassGate(ctx context.Context) error {
	if gate, has := ctx.Value(gateKey{}).(func(context.Context) error); has {
		return gate(ctx)
	}
	return nil
}
