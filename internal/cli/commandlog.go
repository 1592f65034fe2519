package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// deed is what a command has done to the cluster, for the log that doctor shows.
type deed struct {
	settings *settings.Settings // with which it has last connected, or nil
	changes  []string
	isNone   bool // it has found nothing to change
}

// changesCluster reports whether a command changes the cluster, if it succeeds. A full restore records itself, because
// etcd does not run afterwards.
func changesCluster(c *cli.Command, name string) bool {
	switch name {
	case "maintain":
		return c.Bool("nospace") && !c.Bool("dry-run")
	case "restore":
		return slices.ContainsFunc([]string{"keys", "all-keys", "undo", "resume"}, c.IsSet) && !c.Bool("dry-run")
	case "restart": // a provisioning tool runs --if-changed each time
		return !c.Bool("if-changed") && !c.Bool("dry-run")
	case "repair":
		return !c.Bool("for-restore") && !c.Bool("fresh-start")
	case "auth enable", "client add", "client remove", "recover":
		return true
	case "config set", "config unset", "evict", "leave", "resize", "secret rotate", "upgrade":
		return !c.Bool("dry-run")
	}
	return false
}

// recordingCommands makes the commands below parent record what they have changed.
func (a *app) recordingCommands(parent *cli.Command, prefix string) {
	for _, c := range parent.Commands {
		name, action := prefix+c.Name, c.Action
		a.recordingCommands(c, name+" ")
		c.Action = func(ctx context.Context, c *cli.Command) error {
			err := action(ctx, c)
			if err == nil && a.deed.settings != nil && !a.deed.isNone && changesCluster(c, name) {
				if err := a.record(ctx, a.entryOf(c, name)); err != nil {
					a.term.log.Debugf("doctor will not list this command: %v", err)
				}
			}
			return err
		}
	}
}

// pathOfURL matches what may have a discovery token, as the URL of a snapshot beside the token does.
var pathOfURL = regexp.MustCompile(`(://[^/?]*)[/?].+`)

// entryOf omits the flags that say how to reach the cluster or how to print, some of which have secrets.
func (a *app) entryOf(c *cli.Command, name string) commandlog.Entry {
	omitted := slices.Concat(help.FlagNames(c.Root().Flags), []string{"unit", "config", "yes"})
	tokens, _ := tokenize(c.Root(), a.in.args[1:])
	var words []string
	for _, t := range tokens {
		if !slices.Contains(omitted, t.flag) {
			for _, word := range t.words {
				words = append(words, pathOfURL.ReplaceAllString(word, "$1/..."))
			}
		}
	}

	e := commandlog.New(string(advice.Args(words...)))
	e.Changes = a.deed.changes
	switch group, _, _ := strings.Cut(name, " "); group {
	case "client":
		e.Subject = group + " " + c.Args().First()
		if name == "client add" && c.Bool("replace") { // each run may set a new password
			e.Subject = ""
		}
	case "auth", "resize":
		e.Subject = group
	}
	return e
}

// recordTimeout is short, because the operator waits.
const recordTimeout = 3 * time.Second

func (a *app) record(ctx context.Context, e commandlog.Entry) error {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	h, err := host.New(*a.deed.settings, logging.NewQuietReporter(), host.Options{Root: a.in.hostRoot})
	if err != nil {
		return err
	}
	defer h.Close()

	s, _, err := h.Observe(ctx)
	if err != nil {
		return err
	}
	return commandlog.Append(ctx, h.Store(s.Cluster.ID), e)
}
