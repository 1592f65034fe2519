package restart

import "context"

type gateKey struct{}

// WithGate returns a context in which Run calls gate right before it asks systemd to restart etcd. If gate
// returns an error, etcd keeps running, and Run takes back what it has prepared. A rolling operation uses
// it to make sure that its command is still alive, whichever of its steps calls Run.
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
