package disaster

import (
	"encoding/json"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/recovery"
)

// ReadPlan reads a file written by "recover plan".
func ReadPlan(file string) (p recovery.Plan, err error) {
	b, err := boundedfile.Read(file)
	if err != nil {
		return p, exit.Usagef("%w", err)
	}
	if json.Unmarshal(b, &p) != nil || p.ID == "" {
		return p, exit.Usagef("%s was not written by elastic-etcd recover plan", file)
	}
	return p, nil
}

// ReadSurvivors reads files written by "recover collect". There must be at least one.
func ReadSurvivors(files []string) ([]recovery.Survivor, error) {
	if len(files) == 0 {
		return nil, exit.Usagef("pass the files that elastic-etcd recover collect wrote")
	}
	var all []recovery.Survivor
	for _, file := range files {
		b, err := boundedfile.Read(file)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		var s recovery.Survivor
		if err := json.Unmarshal(b, &s); err != nil || s.Format == 0 || s.Member == 0 {
			return nil, exit.Usagef("%s was not written by elastic-etcd recover collect", file)
		}
		all = append(all, s)
	}
	return all, nil
}
