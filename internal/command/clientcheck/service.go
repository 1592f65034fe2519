package clientcheck

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/internal/util/homedir"
)

const systemdTimeout = 2 * time.Second

// findUnit returns the service that starts Patroni with a configuration, or the zero Unit.
func findUnit(ctx context.Context, path string) generator.Unit {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	systemd, err := generator.Connect(ctx)
	if err != nil {
		return generator.Unit{}
	}
	defer systemd.Close()

	for _, name := range patroni.PossibleUnits(path) {
		u, err := systemd.Unit(ctx, name+".service")
		if _, err := os.Stat(u.WorkingDirectory); err != nil {
			u.WorkingDirectory = "/"
		}
		isConfig := func(word string) bool { return fspath.IsSameFile(u.Path(word), path) }
		if err == nil && slices.ContainsFunc(commandWords(u), isConfig) {
			return u
		}
	}

	return generator.Unit{}
}

// commandWords returns the arguments of ExecStart=, and the words of a shell's script among them.
func commandWords(u generator.Unit) []string {
	args := u.Process().Words
	return slices.Concat(args, strings.Fields(strings.Join(args, " ")))
}

// useUnit sets the user, the variables and the working directory with which Patroni runs. The unit may be zero.
func (o *Options) useUnit(u generator.Unit) (err error) {
	o.unit = u
	if err := o.findUser(); err != nil {
		return err
	}
	o.Env = o.patroniEnv()
	if u.Loaded {
		o.Path, err = filepath.Abs(o.Path)
	}
	return err
}

func (o *Options) findUser() (err error) {
	self := os.Geteuid()
	if o.User != "" {
		if o.account, err = account.Lookup(o.User, "", nil); err != nil {
			return exit.Usagef("--run-as: %v", err)
		}
		if self != 0 && o.account.UID != self {
			return exit.Usagef("only root can read files as %s: run this as that user", o.User)
		}
		return nil
	}

	o.User = cmp.Or(o.unit.User, "postgres")
	if o.account, err = account.Lookup(o.User, o.unit.Group, o.unit.Groups); err == nil && self == 0 {
		return nil
	}

	o.account = account.Account{UID: self}
	o.User = strconv.Itoa(self)
	if u, err := user.LookupId(o.User); err == nil {
		o.User = u.Username
	}

	return nil
}

// patroniEnv returns Patroni's variables. It takes only a few from this command, because Patroni's user can read the
// environment of patronictl, and root's may have secrets.
func (o Options) patroniEnv() environ.Vars {
	inherited := []string{"PATRONI_"}
	if !o.unit.Loaded {
		inherited = append(inherited, "PYTHONPATH=", "PYTHONHOME=", "SSL_CERT_")
	}

	env := filter.Keep(o.Env, func(variable string) bool {
		return slices.ContainsFunc(inherited, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
	for name, value := range o.unit.Process().Environ {
		env = append(env, name+"="+value)
	}
	return append(env, "HOME="+homedir.Of(o.User), "PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C.UTF-8")
}

// resolve returns the file that Patroni opens for a path in its configuration.
func (o Options) resolve(path string) string {
	if o.unit.Loaded {
		return o.unit.Path(path)
	}
	return path
}
