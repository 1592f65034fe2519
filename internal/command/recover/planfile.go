package recover

import (
	"bytes"
	"net/url"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/recovery"
)

// planFile returns where a sole survivor keeps its plan, in the format of recover plan. A later run needs the file,
// because the plan cannot be made again once the data has been rewritten. The ID may come from the cluster.
func planFile(dataDir, id string) string {
	return filepath.Join(dataDir, "recovery-"+url.PathEscape(id)+".json")
}

func writePlan(dataDir string, p recovery.Plan) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, p); err != nil {
		return err
	}
	_, err := atomicfile.Write(planFile(dataDir, p.ID), b.Bytes(), 0o644)
	return err
}

// firstTaken returns when a plan was first made from the same data. The copy of the data is named after that time, so a
// repeated run completes an interrupted copy, and does not need the space for another.
func firstTaken(dataDir string, s recovery.Survivor) time.Time {
	files, _ := filepath.Glob(filepath.Join(dataDir, "recovery-*.json"))
	for _, file := range files {
		if p, err := ReadPlan(file); err == nil && p.Chosen.SameData(s) {
			return p.Chosen.Taken
		}
	}
	return s.Taken
}
