package generator

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestLastPathOfAHookWins(t *testing.T) {
	variable := environ.OfFlag("snapshot-dir")
	saved := hookstate.GeneratorInput{Unit: "etcd.service", Flags: environ.Vars{variable + "=/srv/saved"}}
	for flags, want := range map[string]string{
		"":                      "/srv/saved",
		"--snapshot-dir=/srv/a": "/srv/a",
		"--snapshot-dir=/srv/a --snapshot-dir=/srv/b":   "/srv/b",
		"--snapshot-dir /srv/b --snapshot-dir '/srv/a'": "/srv/a",
	} {
		command := "/usr/bin/elastic-etcd apply " + flags
		if got := withPathsOf(saved, saved.Unit, []string{command}, nil).Flags.Get(variable); got != want {
			t.Errorf("%s with the hook %q = %q, want %q", variable, command, got, want)
		}
	}
}
