package cli

import (
	"fmt"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/environ"
)

// variable is a cli.ValueSource: one variable of an environment.
type variable struct {
	name string
	of   *environ.Vars // the configuration of the host is added after the flags are defined
}

// Lookup returns the value.
func (v variable) Lookup() (string, bool) { return v.of.Lookup(v.name) }

// IsFromEnv makes help pages show the name.
func (v variable) IsFromEnv() bool { return true }

// Key returns the name.
func (v variable) Key() string { return v.name }

// String names the source in messages about a bad value.
func (v variable) String() string { return fmt.Sprintf("environment variable %q", v.name) }

// GoString hides the other variables: one may be a password.
func (v variable) GoString() string { return v.String() }

// variable returns the variable of a flag: the prefix and the name in capitals.
func (a *app) variable(flag string) cli.ValueSourceChain {
	return cli.NewValueSourceChain(variable{environ.OfFlag(flag), &a.env})
}

// readVariables gives each flag that is not set yet the value of its variable.
func readVariables(flags []cli.Flag) error {
	for _, f := range flags {
		if err := f.PostParse(); err != nil {
			return usage(err, nil).About(f.Names()[0])
		}
	}
	return nil
}
