package cli

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

// stamped is the version of this build. The linker sets it: see make build.
var stamped string

func versionCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:      "version",
		Usage:     "print the version of elastic-etcd",
		UsageText: "elastic-etcd version [-o text|json]",
		Description: `EXAMPLE:
   elastic-etcd version -o json`,
		Flags: []cli.Flag{a.flags.format()},
		Action: withoutArguments(func(_ context.Context, _ *cli.Command) error {
			return a.term.Result("the version", shownVersion{version(), runtime.Version(), runtime.GOOS, runtime.GOARCH})
		}),
	}
}

// shownVersion is the output of -o json.
type shownVersion struct {
	Version string `json:"version"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

func (v shownVersion) Draw(p *screen.Page) {
	p.Data(fmt.Sprintf("elastic-etcd %s (%s %s/%s)\n", v.Version, v.Go, v.OS, v.Arch))
}

func version() string {
	if stamped != "" {
		return stamped
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "unknown"
}
