package environ

import (
	"slices"
	"strconv"
	"strings"
)

// switches are the flags without a value that are also read without the flag library: those of a hook, and those that
// have a variable, under the name of that variable. A test in package cli compares them with the commands.
var switches = []string{
	"new", "bootstrap-when-empty", "group", "close-http", "wrapper-passes-env", "trust-unsigned-records",
	"peer-auto-tls", "export", "standby", "no-reload", "promotes", "retry", "await-mounts", "gate", "logtostderr",
	"alsologtostderr", "discovery-insecure-transport", "discovery-insecure-skip-tls-verify",
	"discovery-client-cert-auth", "endpoints-no-scheme",
}

// Switches returns the flags that IsSwitch knows.
func Switches() []string { return slices.Clone(switches) }

// IsSwitch reports whether a flag of a hook, or a flag that has a variable, needs no value.
func IsSwitch(flag string) bool { return slices.Contains(switches, flag) }

// IsEmptySwitch reports whether a variable belongs to a switch, and has nothing but blanks as its value. That comes
// from a script or a template whose own variable is not set, so it counts as not given.
func IsEmptySwitch(name, value string) bool {
	isVariableOf := func(flag string) bool { return OfFlag(flag) == name }
	return IsBlank(value) && slices.ContainsFunc(switches, isVariableOf)
}

// IsBlank reports whether a value has nothing but blanks.
func IsBlank(value string) bool { return strings.TrimSpace(value) == "" }

// IsOn reports whether the value of a switch's variable turns it on. Like the flag library, it ignores blanks.
func IsOn(value string) bool {
	on, _ := strconv.ParseBool(strings.TrimSpace(value))
	return on
}
