package output

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// State is the result of a monitoring plugin, and its exit status (https://www.monitoring-plugins.org/doc/guidelines.html).
type State int

// The states.
const (
	OK State = iota
	Warning
	Critical
	Unknown
)

// Checker is a result that has the format Nagios.
type Checker interface{ Check() Check }

// Check is the line of a monitoring plugin.
type Check struct {
	State   State
	Summary string
	Values  []Value
}

// Value is an item of performance data. Max is omitted unless it is positive.
type Value struct {
	Label, Unit string
	Number, Max int64
}

// String returns the line. A bar in the summary would begin the performance data.
func (c Check) String() string {
	state := []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[c.State]
	line := "ETCD " + state + " - " + strings.ReplaceAll(format.Printable(c.Summary), "|", "/")
	if len(c.Values) > 0 {
		line += " | " + format.Join(c.Values, " ", Value.String)
	}
	return line + "\n"
}

func (v Value) String() string {
	text := fmt.Sprintf("%s=%d%s", v.Label, v.Number, v.Unit)
	if v.Max > 0 {
		text += fmt.Sprintf(";;;0;%d", v.Max)
	}
	return text
}
