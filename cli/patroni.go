package cli

import "github.com/urfave/cli/v3"

// ignorePatroniFlag is for each command whose orders restart members.
func ignorePatroniFlag(to *bool) cli.Flag {
	return &cli.BoolFlag{Name: "ignore-patroni", Destination: to, Usage: "restart all members even if an old Patroni that is not paused may demote its primary"}
}
