package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

// job returns this command line as a job of a command, without any password.
func (in *input) job(command string) statedir.Job {
	args := slices.Clone(in.args[1:])
	for i, arg := range args {
		flag, _, _ := strings.Cut(arg, "=")
		followsFlag := i > 0 && isFlag(args[i-1], "user")
		if isFlag(flag, "user") || followsFlag {
			args[i], _, _ = strings.Cut(arg, ":")
		}
	}

	if at := slices.Index(args, command); at >= 0 { // global flags may precede it
		args = slices.Delete(args, at, at+1)
	}

	dir, _ := os.Getwd() // without it, only absolute paths work
	return statedir.Job{Args: append([]string{command}, args...), Dir: dir}
}
