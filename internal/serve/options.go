package serve

import (
	"cmp"
	"time"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
)

const (
	// mostRate and mostMegabytes are beyond any machine.
	mostRate      = 1e9
	mostMegabytes = 1 << 40
)

// Options are the flags of the discovery service.
type Options struct {
	Listen, URL                  string
	NewTokenFile, AdminTokenFile string

	// Data is the file of the tokens, unless Endpoints name an etcd for them.
	Data, Endpoints string
	StoreTLS        etcdapi.TLSFiles
	Login           settings.Login

	Ages                    server.Ages
	DataLimit, AddressLimit int // megabytes
	AddressTokens           int
	Rate, NewRate           float64 // per second

	CertFile, KeyFile, TrustedCAFile string
	ClientCertAuth                   bool

	// Given records which flags were set, where that differs from having the default value.
	Given struct{ Data, Endpoints, AddressTokens, AddressLimit bool }
	// Version is that of elastic-etcd, which the service reports.
	Version string
}

// Check rejects values that the service would silently read differently.
func (o Options) Check(env environ.Vars) error {
	if err := cmp.Or(checkRate("rate", o.Rate), checkRate("new-rate", o.NewRate), checkMegabytes("data-limit", o.DataLimit), checkMegabytes("address-limit", o.AddressLimit)); err != nil {
		return err
	}
	switch idle := o.Ages.Idle; {
	case o.AddressTokens < 0:
		return exit.Usagef("--address-tokens=%d: want a number of tokens, or 0 (no limit)", o.AddressTokens)
	case o.Ages.Open < 0:
		return exit.Usagef("--expire=%v: want a duration, or 0 (for ever)", o.Ages.Open)
	case idle != 0 && idle < leastIdle:
		return exit.Usagef("--expire-complete=%v: want %v at least, or 0 (for ever)", idle, leastIdle)
	}
	return o.checkStore(env)
}

func checkRate(flag string, rate float64) error {
	if rate >= 0 && rate <= mostRate { // false for NaN, too
		return nil
	}
	return exit.Usagef("--%s=%v: want a number from 0 (no limit) to %d", flag, rate, int(mostRate))
}

func checkMegabytes(flag string, limit int) error {
	if limit >= 0 && limit <= mostMegabytes {
		return nil
	}
	return exit.Usagef("--%s=%d: want a number of megabytes, or 0 (no limit)", flag, limit)
}

// leastIdle is the lower bound of --expire-complete. Hosts read a complete token only
// when they boot, possibly weeks apart.
const leastIdle = 30 * 24 * time.Hour

// checkStore refuses --data together with --endpoints, and an empty --endpoints.
// systemd may pass an empty variable, and the unit sets the variable of --data: neither
// is a mistake.
func (o Options) checkStore(env environ.Vars) error {
	endpoints := o.Endpoints
	if len(settings.SplitList(endpoints)) > 0 {
		if o.Given.Data && !setByVariable(env, "discovery-data", o.Data) {
			return exit.Usagef("--data and --endpoints exclude each other: give one of them")
		}
		return nil
	}
	if endpoints != "" || o.Given.Endpoints && !setByVariable(env, "discovery-store-endpoints", endpoints) {
		return exit.Usagef("--endpoints=%q has no URL: give client URLs of an etcd, or --data", endpoints)
	}
	return nil
}

func setByVariable(env environ.Vars, flag, value string) bool {
	set, found := env.Lookup(environ.OfFlag(flag))
	return found && set == value
}
