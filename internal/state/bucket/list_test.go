package bucket_test

import (
	"context"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestInterruptedListingIsNotAnEmptyOne(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if objects, err := fakes3.Start(t).Store(t, "etcd").List(ctx, 1); err == nil {
		t.Errorf("got %v without an error", objects)
	}
}
