package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/promote"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// A habit is what somebody types who knows etcdctl, patronictl or systemctl.
type habit struct {
	typed   string // alternatives, separated by |
	purpose string
	command string // $1 stands for the next typed word
	missing string // replaces $1 if there is no such word
}

// forwarded are the habits that change nothing, and have one meaning. Our command runs in their place.
var forwarded = []habit{
	{typed: "member list|members|endpoint health|endpoint status|alarm list|cluster-health|health|list|topology", command: "status"},
	{typed: "snapshot status|snapshot verify", command: "snapshot check"},
	{typed: "snapshot ls|snapshots|backup list", command: "snapshot list"},
	{typed: "show-config|config list", command: "config show"},
	{typed: "user list|client ls", command: "client list"},
}

// needlessFlags ask the other tools for what our commands always do.
var needlessFlags = []string{"cluster", "no-pager"}

// advised are the habits that are answered with the right command. The first one that matches wins.
var advised = []habit{
	{"snapshot restore|backup restore", "to restore the cluster from a snapshot", "elastic-etcd restore $1", "--help"},
	{"backup|snapshot create", "to save a snapshot", "elastic-etcd snapshot save", ""},
	{"member add|join|init|bootstrap", "a host adds itself when you set it up. To see how", "elastic-etcd setup --help", ""},
	{"member remove|remove", "run elastic-etcd leave on the member's host. If the member is dead", "elastic-etcd evict $1", "--help"},
	{"replace", "a new host replaces a dead member when you set it up. To get the line for it", "elastic-etcd status", ""},
	{"uninstall|purge", "to remove this host's member, run elastic-etcd leave. To keep it running without elastic-etcd",
		"elastic-etcd detach", ""},
	{"undo|rollback|revert", "to find a change of a key, and the command that undoes it", "elastic-etcd snapshot log $1", "--help"},
	{"member update", "a host takes a new address from setup --address. To see how", "elastic-etcd setup --help", ""},
	{"member promote", "a learner is promoted once it has caught up. To check on it", "elastic-etcd status", ""},
	{"endpoint hashkv", "to compare the members' data", "elastic-etcd maintain --hashes=now", ""},
	{"alarm disarm|compact|compaction", "to free up space, and clear the alarm NOSPACE", "elastic-etcd maintain --nospace", ""},
	{"member|endpoint|alarm|auth status|is-active|show|info", "to see the members, their health and any alarm", "elastic-etcd status", ""},
	{"defrag|defragment", "to defragment this host's member", "elastic-etcd maintain --defrag=now", ""},
	{"user|role", "to see how applications get their logins", "elastic-etcd client --help", ""},
	{"get|put|del|txn|watch|lease|move-leader|switchover|failover", "use etcdctl for that. To connect it", `eval "$(elastic-etcd client env)"`, ""},
	{"check|history", "to see past outages and current risks", "elastic-etcd doctor", ""},
	{"edit-config|edit|config edit", "to see how to change a setting on all hosts", "elastic-etcd config set --help", ""},
	{"reload|daemon-reload", "to restart this host's etcd if its settings have changed", "elastic-etcd restart --if-changed", ""},
	{"reinit", "to see how this host would archive its data and join again", "elastic-etcd repair", ""},
	{"start", "systemd starts etcd. If its unit is etcd.service", "systemctl start etcd", ""},
	{"stop|pause", "to make sure that this host's etcd can stop, before you stop it with systemctl", "elastic-etcd hold", ""},
	{"resume", "to release this host's restart lock", "elastic-etcd hold --release", ""},
	{"log|logs", "to see this host's past decisions", "elastic-etcd explain", ""},
}

// findHabit returns the habit with which the words of a command line begin, and how many of them it has.
func findHabit(habits []habit, words []string) (h habit, length int) {
	for _, h := range habits {
		for typed := range strings.SplitSeq(h.typed, "|") {
			want := strings.Fields(typed)
			if len(words) >= len(want) && slices.Equal(words[:len(want)], want) {
				return h, len(want)
			}
		}
	}
	return habit{}, 0
}

// withoutFlags returns the commands and the positional arguments.
func withoutFlags(tokens []token) (words []string) {
	for _, t := range tokens {
		if t.flag == "" {
			words = append(words, t.words...)
		}
	}
	return words
}

// forward returns the arguments with our command in place of a forwarded habit.
func forward(root *cli.Command, args []string) []string {
	tokens, _ := tokenize(root, args)
	h, length := findHabit(forwarded, withoutFlags(tokens))
	if length == 0 {
		return args
	}

	ours := strings.Fields(h.command)
	for _, t := range tokens {
		if t.flag == "" && length > 0 {
			length--
		} else if !slices.Contains(needlessFlags, t.flag) {
			ours = append(ours, t.words...)
		}
	}

	return ours
}

// adviseOnHabit returns an error that names our command if the arguments are an advised habit, and otherwise nil.
func adviseOnHabit(root *cli.Command, args []string) *exit.Error {
	tokens, _ := tokenize(root, args)
	words := withoutFlags(tokens)
	if len(words) > 0 && words[0] == "help" {
		words = words[1:]
	}

	h, length := findHabit(advised, words)
	if length == 0 {
		return nil
	}

	argument := h.missing
	if len(words) == length+1 { // of several, some may be the values of unknown flags
		argument = format.ShellWord(words[length])
	}

	command := strings.Replace(h.command, "$1", argument, 1)
	if !strings.HasSuffix(command, "--help") {
		command = strings.Replace(command, root.Name, root.Name+globalFlagsIn(root, tokens), 1)
	}

	return exit.Usagef("%q is not a command of elastic-etcd", strings.Join(words[:length], " ")).
		WithHintf("%s, run: `%s`", h.purpose, advice.Shell(command))
}

// globalFlagsIn repeats the global flags, except for passwords. Without --endpoints, the advice could be for another cluster.
func globalFlagsIn(root *cli.Command, tokens []token) (text string) {
	for _, t := range tokens {
		flag, isKnown := findFlag(root.Flags, t.flag).(cli.LocalFlag)
		if isKnown && !flag.IsLocal() && promote.FlagWithPassword(t.words) == "" {
			text += " " + format.Join(t.words, " ", format.ShellWord)
		}
	}
	return text
}

// withAdvice replaces the usage error for a habit by one that leads to the right command.
func (a *app) withAdvice(failed *exit.Error) *exit.Error {
	if failed.Code != exit.CodeUsage {
		return failed
	}

	if len(a.in.args) > 1 && !lacksCommand(a.in.args[1:], failed) {
		return cmp.Or(adviseOnHabit(blankApp().root(), a.in.args[1:]), failed)
	}

	if a.in.options.Name != "" || !screen.IsTerminal(a.term.stderr) {
		return failed // a boot script
	}

	hasVariables := slices.ContainsFunc(a.in.inheritedEnv, func(v string) bool { return strings.HasPrefix(v, environ.Prefix) })
	if !hasVariables {
		failed = exit.Usagef("no command was given")
	}

	return failed.WithHint(failed.Hint.Or(advice.Of("%s. To list all commands, run: `elastic-etcd --help`",
		mainCommands)))
}

// mainCommands is for somebody who types no command.
const mainCommands = "begin with setup, or with adopt if etcd already runs. " +
	"Then use status, doctor, config, client, snapshot, restore or upgrade"

// lacksCommand reports whether a run has failed because its arguments only choose the form of the output.
func lacksCommand(args []string, failed *exit.Error) bool {
	tokens, _ := tokenize(blankApp().root(), args)
	asksForMore := func(t token) bool { return !slices.Contains([]string{"v", "verbose", "json", "o", "output"}, t.flag) }
	return slices.Contains(failed.Flags, "name") && !slices.ContainsFunc(tokens, asksForMore)
}
