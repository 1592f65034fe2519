package cli

import (
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
)

// formatFlag selects the output of a command for people or for programs. docs/json.md
// documents the JSON. Keys may be added, never renamed.
func formatFlag() cli.Flag {
	return &cli.StringFlag{Name: "o", Value: "text", Usage: "`text|json`: output format"}
}

// wantsJSON reads formatFlag.
func wantsJSON(c *cli.Command) (bool, error) {
	format := c.String("o")
	if format != "text" && format != "json" {
		return false, exit.Usagef("-o=%s is not text or json", format)
	}
	return format == "json", nil
}
