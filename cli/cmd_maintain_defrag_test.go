package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestWrongDefragOptions(t *testing.T) {
	for want, c := range map[string]struct {
		options defragOptions
		env     environ.Vars
	}{
		`--defrag: "yes"`:         {options: defragOptions{when: "yes"}},
		`--defrag-hours: "night"`: {options: defragOptions{hours: "night"}},
		`--defrag-despite: "all"`: {options: defragOptions{despite: "defect,all"}},
		"every minute":            {defragOptions{when: "now"}, environ.Vars{"ELASTIC_ETCD_DEFRAG=now"}},
	} {
		if _, err := c.options.parse(c.env); exit.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", c.options, err, want)
		}
	}
}
