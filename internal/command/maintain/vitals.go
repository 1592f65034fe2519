package maintain

import "context"

// recordVitals gives doctor its memory. Like a note, a reading is not reported.
func recordVitals(ctx context.Context, r *Run) error {
	if o, err := r.look(); err == nil && !r.DryRun {
		r.Host.RecordVitals(ctx, o)
	}
	return nil
}
