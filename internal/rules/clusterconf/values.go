package clusterconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Values are the settings that have a value for the cluster.
type Values map[Name]string

// Names returns the names of the values, sorted.
func (v Values) Names() []Name { return slices.Sorted(maps.Keys(v)) }

// Known returns the values that this release can use. The others are from a newer release, and are only passed on.
func (v Values) Known() Values {
	known := Values{}
	for name, value := range v {
		if s, isKnown := Lookup(name); isKnown {
			if value, err := s.Parse(value); err == nil {
				known[name] = value
			}
		}
	}
	return known
}

// Text returns the values as lines of NAME=value, the form in which a rolling operation carries them.
func (v Values) Text() string {
	var b strings.Builder
	for _, name := range v.Names() {
		fmt.Fprintf(&b, "%s=%s\n", name, v[name])
	}
	return b.String()
}

// ParseText is the inverse of Text. It fails unless this release can use every value.
func ParseText(text string) (Values, error) {
	v := Values{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, "=")
		s, isKnown := Lookup(Name(name))
		if !isKnown {
			return nil, fmt.Errorf("its elastic-etcd is too old for the setting %.80q", name)
		}

		var err error
		if v[s.Name], err = s.Parse(value); err != nil {
			return nil, err
		}
	}

	return v, nil
}

// orDefault returns the value that a host without settings of its own would use.
func (v Values) orDefault(name Name) string {
	s, _ := Lookup(name)
	return cmp.Or(v[name], s.Default)
}

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 0, 64) // as etcd reads it; an invalid value is 0, which no rule takes for evidence
	return n
}

// Number returns the value as etcd reads a number, or 0 if it is none.
func (v HostValue) Number() int64 { return number(v.Value) }

// maxText keeps a record, and a request that contains its values, below the limit for a signed value.
const maxText = 6 << 10 // bytes

// Check returns an error if the values contradict each other. A trial start cannot replace it, because the present hosts
// may override a value that the next new host would get.
func (v Values) Check() error {
	heartbeat := number(v.orDefault(HeartbeatInterval))
	election := number(v.orDefault(ElectionTimeout))
	deadAfter, _ := time.ParseDuration(v.orDefault(DeadAfter))
	timeout, _ := time.ParseDuration(v.orDefault(Timeout))

	size := len(v.Text())
	postQuantumKeys := strings.Count(v[Recipient], "age1pq1")

	switch {
	case size > maxText && postQuantumKeys > 1:
		return fmt.Errorf("the settings would take %d bytes, but the cluster can hold only %d, "+
			"and each of the %d post-quantum keys takes about 2000: give fewer keys, "+
			"or list them in a file on every host and set %s to its path in the host's own configuration",
			size, maxText, postQuantumKeys, Recipient)
	case size > maxText:
		return fmt.Errorf("the settings would take more than %d bytes", maxText)
	case election < 5*heartbeat:
		return fmt.Errorf("%s (%d ms) must be at least five times %s (%d ms): set both in one command", ElectionTimeout, election, HeartbeatInterval, heartbeat)
	case timeout <= deadAfter:
		return fmt.Errorf("%s (%s) must be longer than %s (%s): set both in one command", Timeout, timeout, DeadAfter, deadAfter)
	case v[CompactionMode] == "revision" && number(v[CompactionRetention]) == 0:
		return fmt.Errorf("%s=revision needs the number of revisions to keep as %s: set both in one command", CompactionMode, CompactionRetention)
	}

	return nil
}
