package conffile

// This file finds out whether a host with a hook gets its maintenance. A hook is "elastic-etcd apply" in a command
// that the operator has added to etcd's unit, such as ExecStartPre=. Its scope says which timers it starts: All,
// Renewal (the timer of maintain, which then just renews the certificates), or none. The operator can also turn the
// timer of maintain on, and then it does all of its tasks.

import (
	"context"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
)

const (
	maintainTimer   = "elastic-etcd-maintain.timer"
	maintainService = "elastic-etcd-maintain.service"
)

// HasAllTimers reports whether the host has a hook that starts all timers by itself. c may be nil.
func (c *Config) HasAllTimers() bool { return c.HasHook() && c.hook.scope == hookstate.All }

// LacksTimers reports whether the host has a hook, and neither that nor the operator has turned the maintenance on. It
// asks systemd. c may be nil.
func (c *Config) LacksTimers() bool {
	if !c.HasHook() || c.HasAllTimers() {
		return false
	}

	m := readMaintenance(c.Root)
	if isStartedByHook := c.hook.scope == hookstate.Renewal || c.hook.otherOwner != ""; !isStartedByHook {
		return !m.isOn()
	}
	// A hook starts the timer just to renew certificates, or for another unit. So an active timer proves nothing, and
	// only the operator's own start of it does. FoundTimerOn is the record of such a start.
	return !m.isOnWithoutHook() && !hookstate.ReadOwner(c.Root).FoundTimerOn
}

// OnlyRenews reports whether the timer of maintain runs just for the certificates. c may be nil.
func (c *Config) OnlyRenews() bool {
	return c.HasHook() && c.hook.scope == hookstate.Renewal && c.LacksTimers()
}

// HasUnexplainedTimer reports whether the timer of maintain is on in a way that cannot be told from a hook's own start
// of that timer, as after systemctl start.
func HasUnexplainedTimer(root string) bool {
	m := readMaintenance(root)
	return m.isOn() && !m.isOnWithoutHook()
}

// maintenance is what systemd knows of the units of maintain.
type maintenance struct{ timer, service generator.State }

// readMaintenance falls back on the link of systemctl enable if systemd cannot be asked.
func readMaintenance(root string) (m maintenance) {
	link := filepath.Join("/", root, "/etc/systemd/system/timers.target.wants", maintainTimer)
	if _, err := os.Lstat(link); err == nil {
		m.timer.File = "enabled"
	}
	if m.isOnWithoutHook() || root != "" || !generator.Booted() {
		return m
	}

	ctx := context.Background() // the requests have their own timeouts
	systemd, err := generator.Connect(ctx)
	if err != nil {
		return m
	}
	defer systemd.Close()

	m.timer, _ = systemd.State(ctx, maintainTimer) // the zero value is off
	m.service, _ = systemd.State(ctx, maintainService)
	return m
}

func (m maintenance) isOn() bool {
	return m.isOnWithoutHook() || m.timer.Wanted || m.timer.Queued || m.timer.Active == "active"
}

// isOnWithoutHook ignores what a hook does: it adds the timer to timers.target until the next boot, and starts it.
func (m maintenance) isOnWithoutHook() bool {
	return m.timer.File == "enabled" || m.timer.WantedByOther || m.service.WantedByOther
}
