package cli

import (
	"context"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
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
		Action: a.term.withTextOrJSON(func(_ context.Context, _ *cli.Command, asJSON bool) error {
			return exit.Printing("the version", a.term.printVersion(asJSON))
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

func (term *terminal) printVersion(asJSON bool) error {
	if asJSON {
		return format.WriteJSON(term.stdout, shownVersion{version(), runtime.Version(), runtime.GOOS, runtime.GOARCH})
	}
	_, err := fmt.Fprintf(term.stdout, "elastic-etcd %s (%s %s/%s)\n", version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return err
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
