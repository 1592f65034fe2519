package cli

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// The filter would refuse a variable of the cluster's settings, because none of root's files in the unit sets it.
func TestRetryFiltersOnlyTheVariablesOfTheProcess(t *testing.T) {
	own := environ.Vars{"ELASTIC_ETCD_NAME=n1"}
	afterFirstAttempt := configLoader{
		in:     &input{env: slices.Concat(own, environ.Vars{"ELASTIC_ETCD_DEAD_AFTER=5m"})},
		merged: &confload.Layers{Env: conffile.Layer{Vars: own}},
	}

	if err := afterFirstAttempt.dropUntrustedEnv(t.Context()); err != nil {
		t.Fatal(err)
	}

	if got := afterFirstAttempt.in.env; !slices.Equal(got, own) {
		t.Errorf("filtered variables = %q, want %q", got, own)
	}
}
