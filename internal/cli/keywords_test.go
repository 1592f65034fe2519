package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
)

func TestKeywordsInAnyCase(t *testing.T) {
	env := []string{"ELASTIC_ETCD_JOIN_STRATEGY=REPLACE", "ELASTIC_ETCD_AUTH=No", "ELASTIC_ETCD_CONFIG=NO", "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=NEW"}
	args := []string{"elastic-etcd", "plan", "--name=Host", "--learner=NEVER", "--cluster-size=-2"}
	var log strings.Builder
	a := newApp(input{args: args, env: env, hostRoot: t.TempDir()}, io.Discard, &log)

	a.run(t.Context())

	if !strings.Contains(log.String(), "is not a size") { // which stops the command before it contacts anything
		t.Errorf("got %s, want only the size to be rejected", &log)
	}
	o := a.in.options
	got := [...]string{o.Strategy, o.Auth, o.Learner, o.Sources.InitialClusterState, o.Name}
	if want := [...]string{"replace", "no", "never", "new", "Host"}; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKeywordsInAnyCaseInConfiguration(t *testing.T) {
	var o settings.Options
	for _, option := range o.Table("") {
		if option.Name == "join-strategy" || option.Name == "name" {
			if err := option.Set("REPLACE"); err != nil {
				t.Fatal(err)
			}
		}
	}

	if got, want := [...]string{o.Strategy, o.Name}, [...]string{"replace", "REPLACE"}; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
