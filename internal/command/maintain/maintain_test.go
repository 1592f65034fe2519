package maintain

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func TestWrongDefragOptions(t *testing.T) {
	for want, c := range map[string]struct {
		options DefragOptions
		env     environ.Vars
	}{
		`--defrag: "yes"`:         {options: DefragOptions{When: "yes"}},
		`--defrag-hours: "night"`: {options: DefragOptions{Hours: "night"}},
		`--defrag-despite: "all"`: {options: DefragOptions{Despite: "defect,all"}},
		"every minute":            {DefragOptions{When: "now"}, environ.Vars{"ELASTIC_ETCD_DEFRAG=now"}},
	} {
		if _, err := c.options.Parse(c.env); exit.Code(err) != exit.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", c.options, err, want)
		}
	}
}
