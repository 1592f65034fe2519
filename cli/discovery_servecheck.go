package cli

import (
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
)

const (
	// mostRate and mostMegabytes are beyond any machine.
	mostRate      = 1e9
	mostMegabytes = 1 << 40
)

// checkServe refuses flags that the service would silently read differently.
func (a *app) checkServe(c *cli.Command) error {
	for _, name := range []string{"rate", "new-rate"} {
		if rate := c.Float(name); !(rate >= 0 && rate <= mostRate) { // false for NaN, too
			return exit.Usagef("--%s=%v: want a number from 0 (no limit) to %d", name, rate, int(mostRate))
		}
	}
	for _, name := range []string{"data-limit", "address-limit"} {
		if limit := c.Int(name); limit < 0 || limit > mostMegabytes {
			return exit.Usagef("--%s=%d: want a number of megabytes, or 0 (no limit)", name, limit)
		}
	}
	if n := c.Int("address-tokens"); n < 0 {
		return exit.Usagef("--address-tokens=%d: want a number of tokens, or 0 (no limit)", n)
	}
	if age := c.Duration("expire"); age < 0 {
		return exit.Usagef("--expire=%v: want a duration, or 0 (for ever)", age)
	}
	if age := c.Duration("expire-complete"); age != 0 && age < leastIdle {
		return exit.Usagef("--expire-complete=%v: want %v at least, or 0 (for ever)", age, leastIdle)
	}
	return a.checkStore(c)
}

// leastIdle is the lower bound of --expire-complete. Hosts read a complete token only
// when they boot, possibly weeks apart.
const leastIdle = 30 * 24 * time.Hour

// checkStore refuses --data together with --endpoints, and an empty --endpoints.
// systemd may pass an empty variable, and the unit sets the variable of --data: neither
// is a mistake.
func (a *app) checkStore(c *cli.Command) error {
	endpoints := c.String("endpoints")
	if len(list(endpoints)) > 0 {
		if a.isFlag(c, "data", "discovery-data") {
			return exit.Usagef("--data and --endpoints exclude each other: give one of them")
		}
		return nil
	}
	if endpoints != "" || a.isFlag(c, "endpoints", "discovery-store-endpoints") {
		return exit.Usagef("--endpoints=%q has no URL: give client URLs of an etcd, or --data", endpoints)
	}
	return nil
}

// isFlag reports whether the value comes from the flag, not from its variable.
func (a *app) isFlag(c *cli.Command, name, variable string) bool {
	source := a.variable(variable)
	value, found := source.Lookup()
	return c.IsSet(name) && !(found && value == c.String(name))
}
