package conffile

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// HookFlag is a flag on the command line of a hook. A hook is "elastic-etcd apply" in a command that the operator has
// added to etcd's unit, such as ExecStartPre=.
type HookFlag struct{ Name, Value string }

// HookFlags are the flags of a hook, in their order.
type HookFlags []HookFlag

// ParseHookFlags returns the flags among the arguments of elastic-etcd apply. That command has no other arguments, so a word
// after a flag is its value, unless it is another flag. An empty switch, as in --group=${EMPTY}, is left out.
func ParseHookFlags(args []string) (flags HookFlags) {
	args = withoutCommand(args)
	for i, word := range args {
		if !isFlag(word) {
			continue
		}

		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case hasValue && environ.IsSwitch(name) && environ.IsBlank(value):
			continue
		case hasValue:
		case i+1 < len(args) && !isFlag(args[i+1]) && args[i+1] != "--":
			value = args[i+1]
		default:
			value = "true"
		}
		flags = append(flags, HookFlag{name, value})
	}

	return flags
}

func withoutCommand(args []string) []string {
	if i := slices.Index(args, "apply"); i >= 0 { // global flags may precede it
		return slices.Delete(slices.Clone(args), i, i+1)
	}
	return args
}

// isFlag is false for a negative number, as in --cluster-size -1.
func isFlag(word string) bool {
	_, notNumber := strconv.Atoi(word)
	return strings.HasPrefix(word, "-") && strings.Trim(word, "-") != "" && notNumber != nil
}

// Get returns the last value of a flag, or "".
func (flags HookFlags) Get(name string) string {
	for _, f := range slices.Backward(flags) {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// HasPassword reports whether the value of the flag contains a password.
func (f HookFlag) HasPassword() bool {
	isUser := f.Name == "user" || f.Name == "discovery-user"
	return f.Name == "discovery-password" || (isUser && strings.Contains(f.Value, ":"))
}

// ForPromote returns the flags as --NAME=VALUE, for a line of the unit. It omits passwords, because every user can read that
// line.
func (flags HookFlags) ForPromote() (words []string) {
	for _, f := range flags {
		if f.Name != "unit" && !f.HasPassword() {
			words = append(words, "--"+f.Name+"="+f.Value)
		}
	}
	return words
}

// withoutVariable are the flags that only concern one run of apply or its log.
var withoutVariable = []string{
	"unit", "gate", "promotes", "retry", "root", "no-reload", "await-mounts",
	"v", "log_dir", "stderrthreshold", "logtostderr", "alsologtostderr", "vmodule", "log_backtrace_at",
}

// Variables returns the variables that have the same effect as the flags, in order of precedence.
func (flags HookFlags) Variables() (all environ.Vars) {
	var unrelated []string
	for _, f := range slices.Backward(flags) {
		isOn := environ.IsOn(f.Value)
		switch {
		case slices.Contains(withoutVariable, f.Name), f.Name == "new" && !isOn:
		case f.Name == "new":
			all = append(all, environ.OfFlag("initial-cluster-state")+"=new")
		case f.Name == "unrelated": // a repetition extends the list
			unrelated = slices.Insert(unrelated, 0, f.Value)
		default:
			all = append(all, environ.OfFlag(f.Name)+"="+f.Value)
		}
	}

	if len(unrelated) > 0 {
		all = append(all, environ.OfFlag("unrelated")+"="+strings.Join(unrelated, ","))
	}
	return all
}
