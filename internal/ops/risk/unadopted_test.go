package risk

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestStepsOnAnUnadoptedHost(t *testing.T) {
	s := newScene(false)
	s.Unadopted.Install = advice.Of("install this program: `install ./elastic-etcd /usr/local/bin`")
	s.Unadopted.Invocation = advice.Invocation{
		Flags: []string{"--unit=etcd.service"}, TakesFlags: map[string]bool{"doctor": true, "maintain": true, "adopt": true},
	}
	s.stop(1)
	member(s.Facts, 4).Alarms = []string{joiner.AlarmNoSpace}

	all := s.find()
	var commands []string
	for _, r := range all.Troubles() {
		for _, step := range r.Advice().Steps() {
			if step.Command != "" {
				commands = append(commands, step.Command)
			}
		}
	}

	want := []string{
		"install ./elastic-etcd /usr/local/bin", "systemctl start etcd.service", "elastic-etcd doctor --unit=etcd.service",
		"elastic-etcd maintain --unit=etcd.service --nospace", "elastic-etcd adopt --unit=etcd.service",
	}
	if !slices.Equal(commands, want) {
		t.Errorf("the commands are %q, want %q", commands, want)
	}
	if !all.Has(FirstAid) || all.Shown().Has(FirstAid) {
		t.Errorf("the findings are %v, want %s only as a symptom", all, FirstAid)
	}
}

func TestRemedySeparatesSteps(t *testing.T) {
	r := remedyOf(advice.Of("check the disk."), nil, advice.Of("start etcd: `systemctl start etcd`"), advice.Of("check again"))
	if got, want := r.String(), "Check the disk. - Start etcd: systemctl start etcd - Check again"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
