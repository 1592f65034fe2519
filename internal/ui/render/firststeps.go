package render

import (
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// FirstSteps returns what to do with a cluster that has just been set up or adopted.
func FirstSteps() []screen.Step {
	return []screen.Step{
		{Text: "See the cluster:", Command: "elastic-etcd status"},
		{Text: "Save a first backup:", Command: "elastic-etcd snapshot save"},
	}
}
