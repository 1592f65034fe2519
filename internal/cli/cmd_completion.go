package cli

import (
	"context"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func completionCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a completion script for bash, zsh, fish or pwsh",
		UsageText: "elastic-etcd completion bash|zsh|fish|pwsh",
		Description: `The elastic-etcd packages install the scripts for bash, zsh and fish. If you installed it in
another way, or use pwsh, add one of the lines below to your shell's startup file.

EXAMPLES, for ~/.bashrc, ~/.zshrc (below compinit), ~/.config/fish/config.fish and $PROFILE:
   source <(elastic-etcd completion bash)
   source <(elastic-etcd completion zsh)
   elastic-etcd completion fish | source
   elastic-etcd completion pwsh | Out-String | Invoke-Expression`,
		Action: func(_ context.Context, c *cli.Command) error {
			script, err := help.Scripts.ReadFile("completion/" + c.Args().First())
			if err != nil || c.Args().Len() != 1 {
				return exit.Usagef("elastic-etcd completion takes one shell: bash, zsh, fish or pwsh")
			}
			return a.term.Result("the script", output.Verbatim(script))
		},
	}
}

// completeCommand is the hidden command that the completion scripts call. Its arguments are the words
// up to the cursor. It prints each possible completion, followed by a tab and a description.
func completeCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:            "complete",
		Hidden:          true,
		HideHelp:        true,
		SkipFlagParsing: true,
		Action: func(_ context.Context, c *cli.Command) error {
			return a.term.Result("the words", output.Verbatim(strings.Join(help.Complete(a.root(), c.Args().Slice()), "")))
		},
	}
}
