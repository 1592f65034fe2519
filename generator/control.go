package generator

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// State is the runtime state of a unit.
type State struct {
	Load, Active, Sub string    // as in systemctl list-units
	File              string    // as systemctl is-enabled prints it
	Wanted            bool      // another unit wants or requires it
	WantedByOther     bool      // a unit other than timers.target, or a timer of another name, starts it
	Status            string    // the line "Status:" of systemctl status
	Queued            bool      // the unit has a job, which may be waiting for other units
	Job               uint32    // the ID of that job
	Since             time.Time // when the unit entered this state
	ActiveSince       time.Time // when the unit last became active; Since also changes when a timer elapses
	Invocation        string    // systemd's ID of the unit's last start
	MainStarted       uint64    // when ExecStart= last began, in microseconds since the boot
	MainStatus        int32     // the exit status of ExecStart=, or the signal that killed it
	Outcome           Outcome   // the result of the last start
	ExitedByItself    bool      // ExecStart= exited while the unit was active, and not because the unit was stopped
	NextElapse        time.Time // when a timer elapses next, not counting OnCalendar=; zero if it does not
}

// Masked reports whether the unit is masked, either permanently or until the next boot.
func (s State) Masked() bool { return s.Load == "masked" }

// LoadText returns the load state in words that can follow "the unit is".
func (s State) LoadText() string {
	switch s.Load {
	case "not-found":
		return "not installed"
	case "bad-setting", "error":
		return "invalid"
	}
	return s.Load
}

// State returns the state of a unit of any type.
func (m *Manager) State(ctx context.Context, unit string) (s State, err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	props, err := m.conn.GetAllPropertiesContext(ctx, unit)
	if err != nil {
		return s, fmt.Errorf("ask systemd about %s: %w", unit, err)
	}

	s.Load, _ = props["LoadState"].(string)
	s.Active, _ = props["ActiveState"].(string)
	s.Sub, _ = props["SubState"].(string)
	s.File, _ = props["UnitFileState"].(string)
	wantedBy, _ := props["WantedBy"].([]string)
	requiredBy, _ := props["RequiredBy"].([]string)
	s.Wanted = len(wantedBy)+len(requiredBy) > 0
	s.WantedByOther = isWantedByOther(unit, props)
	s.Status, _ = props["StatusText"].(string)
	job, _ := props["Job"].([]any)
	s.Job, _ = first(job).(uint32)
	s.Queued = s.Job != 0
	since, _ := props["StateChangeTimestamp"].(uint64)
	s.Since = time.UnixMicro(int64(since))
	s.ActiveSince = timeOf(props["ActiveEnterTimestamp"])
	s.Invocation = invocationIn(props)
	s.MainStatus, _ = props["ExecMainStatus"].(int32)
	s.MainStarted, _ = props["ExecMainStartTimestampMonotonic"].(uint64)
	s.Outcome = readOutcome(props)
	s.ExitedByItself = exitedByItself(props)
	s.NextElapse = nextElapse(props)
	return s, nil
}

func isWantedByOther(unit string, props map[string]any) bool {
	ownTimer := strings.TrimSuffix(unit, ".service") + ".timer"
	isOther := func(by string) bool { return by != "timers.target" && by != ownTimer }
	return slices.ContainsFunc([]string{"WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy"},
		func(property string) bool { return slices.ContainsFunc(unitsIn(props[property]), isOther) })
}

// nextElapse converts from the monotonic clock with the last change of state, which systemd has on both clocks.
func nextElapse(props map[string]any) time.Time {
	micros, _ := props["NextElapseUSecMonotonic"].(uint64)
	if micros == 0 || micros == math.MaxUint64 {
		return time.Time{}
	}
	afterChange := time.Duration(micros)*time.Microsecond - sinceBoot(props, "StateChange")
	return timeOf(props["StateChangeTimestamp"]).Add(afterChange)
}

func invocationIn(props map[string]any) string {
	id, _ := props["InvocationID"].([]byte)
	return fmt.Sprintf("%x", id)
}

// Enable makes units start at boot, like systemctl enable without its reload. The links are on the disk when it
// returns, as are those of Disable and SetMasked.
func (m *Manager) Enable(ctx context.Context, units ...string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	_, changes, err := m.conn.EnableUnitFilesContext(ctx, units, false, false)
	if err == nil {
		err = syncLinks(changes)
	}
	if err != nil {
		return fmt.Errorf("enable %s: %w", strings.Join(units, " and "), err)
	}
	return nil
}

// Disable is the opposite of Enable.
func (m *Manager) Disable(ctx context.Context, units ...string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	changes, err := m.conn.DisableUnitFilesContext(ctx, units, false)
	if err == nil {
		err = syncLinks(changes)
	}
	if err != nil {
		return fmt.Errorf("disable %s: %w", strings.Join(units, " and "), err)
	}
	return nil
}

// SetMasked masks or unmasks a unit, without a reload. runtime selects the mask below /run.
func (m *Manager) SetMasked(ctx context.Context, unit string, masked, runtime bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	if masked {
		err = m.mask(ctx, unit, runtime)
	} else {
		err = m.unmask(ctx, unit, runtime)
	}
	if err != nil {
		return fmt.Errorf("change the mask of %s: %w", unit, err)
	}
	return nil
}

func (m *Manager) mask(ctx context.Context, unit string, runtime bool) error {
	changes, err := m.conn.MaskUnitFilesContext(ctx, []string{unit}, runtime, false)
	if err != nil {
		return err
	}
	return syncLinks(changes)
}

func (m *Manager) unmask(ctx context.Context, unit string, runtime bool) error {
	changes, err := m.conn.UnmaskUnitFilesContext(ctx, []string{unit}, runtime)
	if err != nil {
		return err
	}
	return syncLinks(changes)
}

// linkChange is how systemd reports a link that it has created or removed.
type linkChange = struct{ Type, Filename, Destination string }

// syncLinks makes systemd's changes durable, which systemd does not. It includes the directory of each link, such as
// timers.target.wants, because systemd creates and removes that as needed.
func syncLinks[Change ~linkChange](changes []Change) error {
	var paths []string
	for _, change := range changes {
		link := linkChange(change).Filename
		paths = append(paths, link, filepath.Dir(link))
	}
	return atomicfile.SyncNames(paths...)
}

// Restart asks systemd to restart a unit, or to start it if it is not running, and does not wait for the
// result. The units that depend on it keep running if Dependents.SurviveRestart is true.
func (m *Manager) Restart(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	d, err := m.Dependents(ctx, unit)
	if err != nil {
		return err
	}

	switch {
	case d.down && len(d.Running) > 0: // systemd propagates a restart to the dependents, but not a start
		_, err = m.conn.StartUnitContext(ctx, unit, modeReplace, nil)
	case d.SurviveRestart():
		_, err = m.conn.RestartUnitContext(ctx, unit, d.jobMode(), nil)
	default:
		_, err = m.conn.RestartUnitContext(ctx, unit, modeReplace, nil)
	}

	if err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}

	return nil
}

// requestStop queues a stop job that leaves the dependents of the unit running. systemd still stops
// dependents with BindsTo=.
func (m *Manager) requestStop(ctx context.Context, unit string, done chan<- string) error {
	d, err := m.Dependents(ctx, unit)
	if err != nil {
		return err
	}
	if _, err := m.conn.StopUnitContext(ctx, unit, d.jobMode(), done); err != nil {
		return fmt.Errorf("stop %s: %w", unit, err)
	}
	return nil
}

// StopAndWait is like Stop, but returns only once the unit has stopped.
func (m *Manager) StopAndWait(ctx context.Context, unit string) error {
	done := make(chan string, 1)
	if err := m.requestStop(ctx, unit, done); err != nil {
		return err
	}
	return awaitJob(ctx, done, "stop "+unit)
}

// awaitJob waits for the result of one of systemd's jobs. what describes the job in an error.
func awaitJob(ctx context.Context, done <-chan string, what string) error {
	select {
	case result := <-done:
		if result != "done" {
			return fmt.Errorf("%s: systemd says %q", what, result)
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s: %w", what, context.Cause(ctx))
	}
}

// isAutoRestart reports whether Restart= has caused the last start of a unit. A start by hand resets NRestarts, except
// in some versions of systemd if the unit was stopped during RestartSec=. An automatic restart also differs in that the
// unit is inactive only for an instant.
func isAutoRestart(props map[string]any) bool {
	restarts, _ := props["NRestarts"].(uint32)
	inactiveFor := sinceBoot(props, "InactiveExit") - sinceBoot(props, "InactiveEnter")
	return restarts > 0 && inactiveFor < 5*time.Second
}

// exitedByItself compares times, because the exit status does not tell: in a container, etcd also exits with 0 when it is stopped.
func exitedByItself(props map[string]any) bool {
	exited := sinceBoot(props, "ExecMainExit")
	return exited > 0 && exited <= sinceBoot(props, "ActiveExit")
}

func sinceBoot(props map[string]any, event string) time.Duration {
	micros, _ := props[event+"TimestampMonotonic"].(uint64)
	return time.Duration(micros) * time.Microsecond
}

// Outcome is what systemd has recorded about the last start of a service. Some fields may be left over from an earlier
// start. Compare their timestamps to find out.
type Outcome struct {
	Result string // such as "exit-code", "timeout" or "oom-kill": see $SERVICE_RESULT in systemd.exec(5)
	Main   Exit   // of ExecStart=
	// Control is the last ExecCondition=, ExecStartPre= or ExecStartPost= that has failed without the prefix -.
	Control Exit
	// Unmet is the condition or assertion that has failed, such as "ConditionPathExists=/etc/etcd".
	Unmet   string
	UnmetAt time.Time
	// Needs are the units of Requires=, Requisite= and BindsTo=, separated by spaces.
	Needs string
}

// Exit describes how a command of a unit exited.
type Exit struct {
	Directive, Command string // such as "ExecStartPre" and "/bin/false"
	Own                bool   // the command is elastic-etcd
	Started            time.Time
	Killed             bool // Status is a signal
	Status             int32
}

// The values of si_code for a process that was killed by a signal, from waitid(2).
const cldKilled, cldDumped = 2, 3

func readOutcome(props map[string]any) (o Outcome) {
	o.Result, _ = props["Result"].(string)
	o.Main = exitOf(props["ExecMainStartTimestamp"], props["ExecMainCode"], props["ExecMainStatus"])
	for _, directive := range []string{"ExecCondition", "ExecStartPre", "ExecStartPost"} {
		// A row contains the path, the arguments, the prefix -, two timestamps each for the start and the
		// exit, the PID, the code and the status.
		for _, c := range rows(props[directive]) {
			if len(c) < 10 || c[2] == true {
				continue
			}
			if e := exitOf(c[3], c[8], c[9]); e.Status != 0 && e.Started.After(o.Control.Started) {
				e.Directive, e.Command, e.Own = directive, strings.Join(command(c), " "), runsElasticEtcd([][]any{c})
				o.Control = e
			}
		}
	}

	for _, kind := range []string{"Assert", "Condition"} { // systemd checks no assertion after a failed condition
		if at := timeOf(props[kind+"Timestamp"]); props[kind+"Result"] == false && at.After(o.UnmetAt) {
			o.Unmet = firstUnmetCondition(kind, rows(props[kind+"s"]))
			o.UnmetAt = at
		}
	}

	o.Needs = strings.Join(slices.Concat(unitsIn(props["Requires"]), unitsIn(props["Requisite"]), unitsIn(props["BindsTo"])), " ")
	return o
}

func exitOf(started, code, status any) (e Exit) {
	e.Started, e.Killed = timeOf(started), code == int32(cldKilled) || code == int32(cldDumped)
	e.Status, _ = status.(int32)
	return e
}

// firstUnmetCondition returns the first condition that has failed. A row has the directive, the prefixes | and !, the
// argument, and the result.
func firstUnmetCondition(kind string, conditions [][]any) string {
	for _, c := range conditions {
		if len(c) < 5 {
			continue
		}
		directive, _ := c[0].(string)
		argument, _ := c[3].(string)
		if c[2] == true {
			argument = "!" + argument
		}
		if result, _ := c[4].(int32); result < 0 {
			return directive + "=" + argument
		}
	}

	return kind + "...="
}

// timeOf reads a time in microseconds, in which 0 means never.
func timeOf(prop any) time.Time {
	if micros, _ := prop.(uint64); micros != 0 {
		return time.UnixMicro(int64(micros))
	}
	return time.Time{}
}

func unitsIn(prop any) []string {
	list, _ := prop.([]string)
	return list
}

// ResetFailed removes a unit from the list of failed units.
func (m *Manager) ResetFailed(ctx context.Context, unit string) error {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()

	if err := m.conn.ResetFailedUnitContext(ctx, unit); err != nil {
		return fmt.Errorf("reset the failed state of %s: %w", unit, err)
	}
	return nil
}
