package conffile

// This file keeps the files that a hook was given readable for later commands. A hook is "elastic-etcd apply" in a
// command that the operator has added to etcd's unit, such as ExecStartPre=.
//
// A hook may get a secret that only that start of the unit can read: a systemd credential, a pipe, or a file that a
// script deletes again. The command promote, which runs after etcd has started, and the timers need the secret too.
// So the hook saves a copy that only root can read, as /run/elastic-etcd/UNIT.FLAG, and later commands use the path
// of the copy.
//
// Settings appear here in two forms: as flags (--secret-file), and as the variables with the same effect
// (ELASTIC_ETCD_SECRET_FILE=PATH). environ.OfFlag returns the name of a flag's variable.

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// accessFlags name the files without which a command cannot reach the cluster, or save a snapshot.
var accessFlags = []string{
	"secret-file", "signing-secret-file", "password-file", "discovery-password-file", "cacert", "cert", "key", recipientFlag,
}

const recipientFlag = "snapshot-recipient"

// namesFile reports whether the value of a flag is the path of one file. --snapshot-recipient also accepts a public
// key, or a list.
func namesFile(flag, value string) bool {
	return isPath(value) && (flag != recipientFlag || snapfile.IsOneFile(value))
}

// perProcessDirs are the paths below which each process or unit sees different files.
var perProcessDirs = []string{"/dev/fd/", "/dev/stdin", "/proc/self/", "/run/credentials/"}

// HookCopies are the copies that the hook of a unit keeps. Root is the directory that stands for /, or "". Unit is
// etcd's.
type HookCopies struct{ Root, Unit string }

func (c HookCopies) path(flag string) string {
	return filepath.Join("/", c.Root, "/run/elastic-etcd", c.Unit+"."+flag)
}

// Save copies the files that may be gone after this start, and removes all other copies. u is the unit that runs the
// hook, and flags and env are what the hook has received. Save returns the flags for a later command, with the paths
// at which that command finds the files.
func (c HookCopies) Save(u generator.Unit, flags HookFlags, env environ.Vars) (later HookFlags, err error) {
	later = slices.Clone(flags)
	for _, flag := range accessFlags {
		original := cmp.Or(flags.Get(flag), env.Get(environ.OfFlag(flag)))
		laterPath, failure := c.save(flag, original, u.OtherCommands)
		err = errors.Join(err, failure)

		for i := range later {
			if later[i].Name == flag {
				later[i].Value = laterPath
			}
		}
	}
	return later, errors.Join(err, c.saveBucketVariables(env))
}

// saveBucketVariables copies the variables with which this start reaches a bucket. A script may have exported them.
func (c HookCopies) saveBucketVariables(env environ.Vars) error {
	keys := filter.Keep(env, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return environ.IsBucketKey(name) || environ.IsBucketSetting(name)
	})
	if len(keys) == 0 {
		return atomicfile.Remove(c.path("bucket"))
	}
	return atomicfile.WriteJSON(c.path("bucket"), keys, 0o600)
}

// bucketVariables returns what saveBucketVariables has saved.
func (c HookCopies) bucketVariables() environ.Vars {
	keys, _ := atomicfile.ReadJSON[environ.Vars](c.path("bucket")) // most hooks have none
	return keys
}

// IsHookCopy reports whether a file is the copy of a secret, which the next start overwrites.
func IsHookCopy(path string) bool {
	isCopy, _ := filepath.Match("/run/elastic-etcd/*.service.*secret-file", path) // the pattern is valid
	return isCopy
}

// save copies the file of one flag if that is necessary, and returns the path at which a later command finds it.
// hasOtherCommands means that the unit runs programs other than etcd and elastic-etcd, which could delete the file.
func (c HookCopies) save(flag, original string, hasOtherCommands bool) (laterPath string, err error) {
	if !namesFile(flag, original) {
		return original, atomicfile.Remove(c.path(flag))
	}

	copied, laterPath := c.path(flag), absoluteFile(original)
	// A file in /etc is meant to stay. If it is lost, a copy would hide that until the next boot.
	mayBeDeleted := hasOtherCommands && !strings.HasPrefix(laterPath, "/etc/")
	if needsCopy := mayBeDeleted || !isSharedFile(laterPath); !needsCopy {
		return laterPath, atomicfile.Remove(copied)
	}

	content, _ := boundedfile.Read(original) // the start reports a file that it cannot read
	if len(content) == 0 {
		return laterPath, nil
	}
	if _, err := atomicfile.Write(copied, content, 0o600); err != nil {
		return laterPath, err
	}

	// A pipe can be read only once, so further reads of that path in this process must get the copy.
	if info, err := os.Stat(original); err == nil && !info.Mode().IsRegular() {
		boundedfile.ReadWith(original, func(string, int) (*os.File, error) { return os.Open(copied) })
	}
	return copied, nil
}

// Remove removes all copies.
func (c HookCopies) Remove() error {
	_, err := c.Save(generator.Unit{}, nil, nil)
	return err
}

// replace returns vars with the path of a copy in place of each file that only the last start could read. atLastStart
// are the variables of that start. If the operator has edited a path since then, the copy is of another file, and is
// not used.
func (c HookCopies) replace(vars, atLastStart environ.Vars) environ.Vars {
	return mapFiles(vars, func(flag, path string) string {
		isEdited := path != atLastStart.Get(environ.OfFlag(flag))
		if _, err := os.Stat(c.path(flag)); err != nil || isEdited || isSharedFile(path) {
			return path
		}
		return c.path(flag)
	})
}

// isSharedFile reports whether other processes find the same regular file at a path. In /tmp, it must belong to root,
// because any user can take the name of a deleted file there.
func isSharedFile(path string) bool {
	if slices.ContainsFunc(perProcessDirs, func(dir string) bool { return strings.HasPrefix(path, dir) }) {
		return false
	}

	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	return !resolvesBelow(path, []string{"/tmp", "/var/tmp", "/dev/shm"}) || info.Sys().(*syscall.Stat_t).Uid == 0
}

// withAbsolutePaths resolves the paths against the directory of this process, which other commands do not share.
func withAbsolutePaths(vars environ.Vars) environ.Vars {
	return mapPaths(vars, absoluteFile)
}

// dirFlags name the directories that a command must find wherever it runs.
var dirFlags = []string{"data-dir", "wal-dir", "tls-dir", "metrics-dir"}

// mapPaths is like mapFiles, and also changes the directories.
func mapPaths(vars environ.Vars, change func(path string) string) environ.Vars {
	return mapValues(vars, slices.Concat(accessFlags, dirFlags), func(_, path string) string { return change(path) })
}

// absoluteFile makes a path absolute, and returns any other value unchanged.
func absoluteFile(path string) string {
	absolute, err := filepath.Abs(path)
	if err != nil || !isPath(path) {
		return path
	}
	return absolute
}

// isPath is false for a secret that was given in place of its file. That stays as it is, so that messages hide it.
func isPath(value string) bool { return value != "" && !secret.LooksLikeSecret(value) }

// mapFiles returns vars after applying change to the path of each of the accessFlags.
func mapFiles(vars environ.Vars, change func(flag, path string) string) environ.Vars {
	return mapValues(vars, accessFlags, change)
}

// mapValues returns vars after applying change to the value of each of these flags, if that value is a path.
func mapValues(vars environ.Vars, flags []string, change func(flag, path string) string) environ.Vars {
	changed := slices.Clone(vars)
	for _, flag := range flags {
		assignment := environ.OfFlag(flag) + "="
		for i, variable := range vars {
			if path, isOfFlag := strings.CutPrefix(variable, assignment); isOfFlag && namesFile(flag, path) {
				changed[i] = assignment + change(flag, path)
			}
		}
	}
	return changed
}
