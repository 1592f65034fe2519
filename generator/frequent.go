package generator

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

const (
	frequentUnit  = "elastic-etcd-frequent.service"
	frequentTimer = "elastic-etcd-frequent.timer"
	frequentName  = "10-elastic-etcd-frequent.conf"
)

// frequentSchedule treats an invalid value as off, because it must not keep etcd down. check-config reports it.
func frequentSchedule(setting func(flag string) string) (s snapring.Schedule, isOn bool) {
	s, isOn, _ = snapring.ParseSchedule(setting("snapshot-every"))
	return s, isOn
}

// readClusterSchedule returns the interval of the frequent snapshots from this host's copy of the cluster's settings. If
// /var is not mounted yet, the reload before etcd's start makes up for that.
func (r generatorRun) readClusterSchedule() string {
	file := filepath.Join("/", r.host.Root, "/var/lib/elastic-etcd", r.unit+".settings")
	stored, _ := atomicfile.ReadJSON[struct{ Settings map[string]string }](file)
	return stored.Settings[environ.OfFlag("snapshot-every")]
}

// writeFrequentDropIns makes the timer of the frequent snapshots run as long as etcd does. The maintenance service wants
// it too, which starts it on a host that got the setting while etcd was already running.
func (r generatorRun) writeFrequentDropIns() error {
	schedule, isOn := frequentSchedule(r.setting)
	if !isOn {
		return nil
	}

	wants := unit.NewUnitOption("Unit", "Wants", frequentTimer)
	dropIns := map[string][]*unit.UnitOption{r.unit: {wants}, "elastic-etcd-maintain.service": {wants}}
	if schedule.Tick() < time.Minute {
		interval := fmt.Sprint(schedule.Tick().Milliseconds(), "ms")
		dropIns[frequentTimer] = []*unit.UnitOption{
			unit.NewUnitOption("Timer", "OnActiveSec", ""), // resets all triggers
			unit.NewUnitOption("Timer", "OnActiveSec", interval),
			unit.NewUnitOption("Timer", "OnUnitActiveSec", interval),
		}
	}

	return r.writeDropInOfEach(frequentName, dropIns)
}

// writeDropInOfEach gives several units a drop-in with the same name.
func (r generatorRun) writeDropInOfEach(name string, optionsByUnit map[string][]*unit.UnitOption) error {
	var errs []error
	for of, options := range optionsByUnit {
		content, err := serialize(r.source(), options)
		if err == nil {
			_, err = Write(DropInPath(r.outputDir, of, name), content, 0o644)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
