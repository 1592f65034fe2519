package serve

import (
	"cmp"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const (
	// maxRate and maxMegabytes bound the limits, far above what any machine can serve.
	maxRate      = 1e9
	maxMegabytes = 1 << 40
)

// Options are the flags of the discovery service.
type Options struct {
	Listen string // the address to listen on, unless systemd passes a socket
	URL    string // the base URL of new tokens
	// NewTokenFile and AdminTokenFile hold the secrets that allow creating and deleting tokens.
	NewTokenFile, AdminTokenFile string

	// Data is the file that stores the tokens, unless Endpoints name an etcd that stores them.
	// StoreTLS and Login are for that etcd.
	Data, Endpoints string
	StoreTLS        etcdapi.TLSFiles
	Login           settings.Login

	Ages          server.Ages // when tokens expire
	DataLimit     int         // megabytes, for all tokens
	AddressLimit  int         // megabytes, for the tokens of one client address
	AddressTokens int         // the number of tokens of one client address
	Rate, NewRate float64     // requests and new tokens per second

	CertFile, KeyFile, TrustedCAFile string
	ClientCertAuth                   bool

	// Given records whether these flags were set explicitly. For them, setting the default value is not the same as
	// omitting the flag.
	Given struct{ Data, Endpoints, AddressTokens, AddressLimit bool }
	// Version is the version of elastic-etcd, which the service reports.
	Version string
}

// Check rejects values that are out of range, which the service would otherwise silently
// misinterpret, and flags that contradict each other.
func (o Options) Check(env environ.Vars) error {
	rateErr := cmp.Or(checkRate("rate", o.Rate), checkRate("new-rate", o.NewRate))
	if err := cmp.Or(rateErr, checkMegabytes("data-limit", o.DataLimit), checkMegabytes("address-limit", o.AddressLimit)); err != nil {
		return err
	}

	switch idle := o.Ages.Idle; {
	case o.AddressTokens < 0:
		return exit.Usagef("--address-tokens=%d: expected a number of tokens, or 0 (no limit)", o.AddressTokens)
	case o.Ages.Open < 0:
		return exit.Usagef("--expire=%v: expected a duration, or 0 (never expire)", o.Ages.Open)
	case idle != 0 && idle < minIdle:
		return exit.Usagef("--expire-complete=%v: expected at least %v, or 0 (never expire)", idle, minIdle)
	}

	return o.checkStore(env)
}

func checkRate(flag string, rate float64) error {
	if rate >= 0 && rate <= maxRate { // false for NaN, too
		return nil
	}
	return exit.Usagef("--%s=%v: expected a number from 0 (no limit) to %d", flag, rate, int(maxRate))
}

func checkMegabytes(flag string, limit int) error {
	if limit >= 0 && limit <= maxMegabytes {
		return nil
	}
	return exit.Usagef("--%s=%d: expected a number of megabytes, or 0 (no limit)", flag, limit)
}

// minIdle is the lower bound of --expire-complete. Hosts read a complete token only when they boot,
// possibly weeks apart.
const minIdle = 30 * 24 * time.Hour

// checkStore rejects --data together with --endpoints, and an empty --endpoints. It tolerates both cases if the value
// comes from the environment, because the service's unit always sets the variable for --data, and systemd may pass an
// empty variable for --endpoints.
func (o Options) checkStore(env environ.Vars) error {
	endpoints := o.Endpoints
	if len(settings.SplitList(endpoints)) > 0 {
		if o.Given.Data && !setByVariable(env, "discovery-data", o.Data) {
			return exit.Usagef("--data and --endpoints exclude each other: give one of them")
		}
		return nil
	}
	givenAsFlag := o.Given.Endpoints && !setByVariable(env, "discovery-store-endpoints", endpoints)
	if endpoints != "" || givenAsFlag {
		return exit.Usagef("--endpoints=%q has no URL: give client URLs of an etcd, or --data", endpoints)
	}
	return nil
}

// setByVariable reports whether the environment variable of a flag has this value.
func setByVariable(env environ.Vars, flag, value string) bool {
	set, found := env.Lookup(environ.OfFlag(flag))
	return found && set == value
}
