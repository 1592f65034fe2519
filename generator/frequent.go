package generator

import (
	"errors"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/rules/ring"
)

const (
	frequentUnit  = "elastic-etcd-frequent.service"
	frequentTimer = "elastic-etcd-frequent.timer"
	frequentName  = "10-elastic-etcd-frequent.conf"
)

// frequentSchedule treats an invalid value as off, because it must not keep etcd down. check-config reports it.
func frequentSchedule(setting func(flag string) string) (s ring.Schedule, isOn bool) {
	s, isOn, _ = ring.ParseSchedule(setting("snapshot-every"))
	return s, isOn
}

// writeFrequentDropIns makes the timer of the frequent snapshots run as long as etcd does. The maintenance service wants
// it too, which starts it on a host that got the setting while etcd was already running.
func (j generatorRun) writeFrequentDropIns() error {
	schedule, isOn := frequentSchedule(j.setting)
	if !isOn {
		return nil
	}
	wants := unit.NewUnitOption("Unit", "Wants", frequentTimer)
	dropIns := map[string][]*unit.UnitOption{j.unit: {wants}, "elastic-etcd-maintain.service": {wants}}
	if schedule.Tick() < time.Minute {
		interval := fmt.Sprint(schedule.Tick().Milliseconds(), "ms")
		dropIns[frequentTimer] = []*unit.UnitOption{
			unit.NewUnitOption("Timer", "OnActiveSec", ""), // resets all triggers
			unit.NewUnitOption("Timer", "OnActiveSec", interval),
			unit.NewUnitOption("Timer", "OnUnitActiveSec", interval),
		}
	}
	return j.writeDropInOfEach(frequentName, dropIns)
}

// writeDropInOfEach gives several units a drop-in with the same name.
func (j generatorRun) writeDropInOfEach(name string, optionsByUnit map[string][]*unit.UnitOption) error {
	var errs []error
	for of, options := range optionsByUnit {
		content, err := serialize(j.source(), options)
		if err == nil {
			_, err = Write(DropInPath(j.outputDir, of, name), content, 0o644)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
