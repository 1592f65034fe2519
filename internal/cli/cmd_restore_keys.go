package cli

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/promote"
	"github.com/sttts/elastic-etcd/internal/command/restorekeys"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/abspath"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func restoreKeysFlags() []cli.Flag {
	return help.Group("Options to get keys back",
		&cli.StringSliceFlag{Name: "keys", Usage: "restore the keys with this `prefix` in the running cluster; can be repeated"},
		&cli.BoolFlag{Name: "all-keys", Usage: "like --keys, for all keys"},
		&cli.BoolFlag{Name: "exact", Usage: "take each value of --keys as one whole key"}, // --key is the private key for --cert
		&cli.BoolFlag{Name: "only-missing", Usage: "only create keys, and change none that exists"},
		&cli.BoolFlag{Name: "with-dependents", Usage: "also create what Kubernetes has deleted with these objects; implies --only-missing"},
		&cli.BoolFlag{Name: "ignore-kubernetes", Usage: "also make the changes that could harm Kubernetes, such as a Secret with an old encryption key"},
		&cli.BoolFlag{Name: "show-values", Usage: "also list the values that change, which may be secrets"},
		&cli.BoolFlag{Name: "delete", Usage: "also delete the keys that did not exist then"},
		&cli.BoolFlag{Name: "dry-run", Usage: "list all differences, and change nothing"},
		&cli.IntFlag{Name: "undo", HideDefault: true, Usage: "undo the restore with this `ID`, except for keys that were written since"},
		&cli.IntFlag{Name: "resume", HideDefault: true, Usage: "continue the restore with this `ID`, except for keys that were written since"},
	)
}

// isAboutKeys is true for any flag of restore --keys, so that a lone --dry-run cannot restore the whole cluster.
func (cmd *restoreCmd) isAboutKeys(c *cli.Command) bool {
	return cmd.mistakesKeyFlag(c) || slices.ContainsFunc(restoreKeysFlags(), func(f cli.Flag) bool { return c.IsSet(f.Names()[0]) })
}

// mistakesKeyFlag recognizes restore --key=KEY, which names neither keys nor a snapshot.
func (cmd *restoreCmd) mistakesKeyFlag(c *cli.Command) bool {
	hasLoneKey := c.String("key") != "" && !cmd.loader.isSet(c, "cert")
	namesWhatToRestore := c.Args().Present() || slices.ContainsFunc([]string{"keys", "all-keys", "remote", "offer"}, c.IsSet)
	return hasLoneKey && !namesWhatToRestore
}

func (cmd *restoreCmd) checkKeysUsage(c *cli.Command) error {
	anySet := func(names ...string) bool { return slices.ContainsFunc(names, c.IsSet) }
	isBadID := func(name string) bool { return c.IsSet(name) && c.Int(name) < 1 }
	isMissing := func(prefix string) bool { return prefix == "" || strings.HasPrefix(prefix, "--") } // it has swallowed the next flag
	switch {
	case cmd.mistakesKeyFlag(c):
		return exit.Usagef("--key is the private key for --cert: to restore one key, pass --exact --keys=%s", format.ShellWord(c.String("key")))
	case c.IsSet("keys") && c.Bool("all-keys"):
		return exit.Usagef("pass either --keys or --all-keys")
	case c.Bool("with-dependents") && !c.IsSet("keys"):
		return exit.Usagef("--with-dependents needs --keys")
	case !c.IsSet("keys") && !c.Bool("all-keys"):
		return exit.Usagef("--exact, --only-missing, --ignore-kubernetes, --show-values, --delete, --dry-run, --undo and --resume " +
			"need --keys=PREFIX or --all-keys")
	case c.Bool("exact") && c.Bool("all-keys"):
		return exit.Usagef("--exact cannot be used with --all-keys")
	case c.Bool("only-missing") && c.Bool("delete"):
		return exit.Usagef("--only-missing cannot be used with --delete")
	case c.Bool("with-dependents") && c.Bool("delete"):
		return exit.Usagef("--with-dependents cannot be used with --delete")
	case slices.ContainsFunc(c.StringSlice("keys"), isMissing):
		return exit.Usagef("--keys needs a prefix: to restore all keys, pass --all-keys instead")
	case anySet("remote", "withdraw", "offer", "as-is", restore.SnapshotUsersFlag, "bump-revision"):
		return exit.Usagef("keys are restored in the running cluster, from any machine, so --remote, --withdraw, --offer, --as-is, --snapshot-users and --bump-revision do not apply")
	case isBadID("undo") || isBadID("resume"):
		return exit.Usagef("--undo and --resume take the ID that restore --keys has printed")
	case c.IsSet("undo") && anySet("at", "timeline", "delete"):
		return exit.Usagef("--undo cannot be used with --at, --timeline or --delete")
	case c.Args().Len() > 1 || slices.Contains(c.Args().Slice(), ""):
		return exit.Usagef("restore --keys takes at most one file, directory or s3:// URL, which must not be empty")
	}

	return nil
}

// runKeys is restore --keys.
func (cmd *restoreCmd) runKeys(ctx context.Context, c *cli.Command) error {
	if err := cmd.checkKeysUsage(c); err != nil {
		return err
	}

	query, err := snapshotQuery(c)
	if err != nil {
		return err
	}
	query.OnlyKeys = true

	h, err := cmd.hosts.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()

	r := restorekeys.Restore{
		Query:          query,
		OnlyMissing:    c.Bool("only-missing"),
		WithDependents: c.Bool("with-dependents"),
		ShowValues:     c.Bool("show-values"),
		Delete:         c.Bool("delete"),
		DryRun:         c.Bool("dry-run"),
		Undo:           int64(c.Int("undo")),
		Resume:         int64(c.Int("resume")),
		Yes:            cmd.yes,
		Command:        commandWithout(c, cmd.in.args, "at", "timeline", "delete", "only-missing", "undo", "resume", "yes"),
		Consent:        cmd.term.consent(cmd.yes),
		Stderr:         cmd.term.stderr,
		Log:            h.Log(),
		Meter:          cmd.term.progressMeter(),
	}
	r.IgnoreKubernetes = c.Bool("ignore-kubernetes")
	for _, key := range c.StringSlice("keys") {
		r.Keys = append(r.Keys, keyhistory.Span{Key: key, IsPrefix: !c.Bool("exact")})
	}

	if c.Bool("all-keys") {
		r.Keys = keyhistory.Spans{{IsPrefix: true}}
	}

	if flag := promote.FlagWithPassword(cmd.in.args); flag != "" {
		r.Log.Warnf("the printed commands omit %s, because it has a password: add it again", flag)
	}

	at := cmd.placeOfKeys(c)
	if r.Snapshots, err = restorekeys.OpenSnapshots(cmd.resolver.finderFor(ctx, c, at), at); err != nil {
		return err
	}

	if err := r.Connect(ctx, h); err != nil {
		return err
	}

	report, err := r.Run(ctx)
	omitsReport := err != nil && !cmd.term.IsJSON()
	if report == nil || omitsReport {
		return err
	}

	return cmp.Or(err, cmd.term.Result("the result", report))
}

// placeOfKeys makes a path absolute, because the printed commands repeat it.
func (cmd *restoreCmd) placeOfKeys(c *cli.Command) snapshots.Place {
	config := cmd.resolver.backupConfig()
	at := snapshots.ParsePlace(cmp.Or(abspath.IfExists(c.Args().First()), cmd.snapshotBucket, config.ReadFrom()), config)
	at.IsTyped = c.Args().Present()
	return at
}

// commandWithout returns the command line as it was typed, without its arguments, its passwords and the named flags.
func commandWithout(c *cli.Command, args []string, names ...string) []string {
	flags := slices.Concat(c.Flags, c.Root().Flags)
	words := []string{args[0], c.Name}
	if strings.Contains(args[0], "/") {
		words[0] = abspath.IfExists(args[0])
	}

	for i := 1; i < len(args) && args[i] != "--"; i++ {
		word := args[i]
		name, _, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		known := slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
		if !strings.HasPrefix(word, "-") || known < 0 {
			continue
		}
		kind, hasKind := flags[known].(cli.DocGenerationFlag)
		takesValue := hasKind && kind.TakesValue()
		if valueFollows := takesValue && !hasValue && i+1 < len(args); valueFollows {
			i++
			word += "=" + args[i]
		}
		if flag, value, _ := strings.Cut(word, "="); takesValue && takesPath(kind) {
			word = flag + "=" + abspath.IfExists(value)
		}
		if !slices.Contains(names, name) && promote.FlagWithPassword([]string{word}) == "" {
			words = append(words, word)
		}
	}

	return words
}

// takesPath reports whether the help calls the value of a flag a file or a directory.
func takesPath(f cli.DocGenerationFlag) bool {
	return strings.Contains(f.GetUsage(), "`file`") || strings.Contains(f.GetUsage(), "`directory`")
}

// flagsAmong returns the words of commandWithout that set one of these flags.
func flagsAmong(c *cli.Command, args []string, names ...string) []string {
	return slices.DeleteFunc(commandWithout(c, args)[2:], func(word string) bool {
		name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		return !slices.Contains(names, name)
	})
}
