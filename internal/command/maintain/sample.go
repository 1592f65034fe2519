package maintain

import "context"

// recordSample adds a health sample to the history that doctor analyzes. That happens in every run, so it is not
// reported as an action.
func recordSample(ctx context.Context, r *Run) error {
	if o, err := r.observation(); err == nil && !r.DryRun {
		r.Host.Health().RecordSample(ctx, o)
	}
	return nil
}
