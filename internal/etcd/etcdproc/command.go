package etcdproc

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/unitfile"
)

// command is what starts a server again on the same data.
type command struct {
	program     string
	args, env   []string
	dir         string
	user, group string
	groups      []string // those that the user does not get anyway
	dataDir     string
	omitted     []string // the flags and variables that are left out, for the operator
	// forcingFile is etcd's configuration file, if it has force-new-cluster.
	forcingFile string
}

const forceNewCluster = "force-new-cluster"

// omittedFlags do not belong in a unit. With the first one, each start would remove all other members. etcd uses the
// others only while it has no data, and they hold a password or a token, whereas every user can read a unit.
var omittedFlags = []string{forceNewCluster, "discovery", "discovery-password", "discovery-user", "discovery-proxy"}

// runtimeVariables are those that affect etcd although they are not its own.
var runtimeVariables = []string{"GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "SSL_CERT_DIR", "SSL_CERT_FILE"}

// readCommand returns an error if the command would not find the data that the server has open. It would then
// bootstrap an empty cluster.
func (s Server) readCommand() (c command, err error) {
	c.program = s.Program
	c.dir, _ = os.Readlink(s.proc.Path("cwd"))
	if !fspath.IsSameFile(s.proc.Path("cwd"), c.dir) {
		return c, errors.New("its working directory has been deleted")
	}
	if !fitsUnquoted(c.dir) {
		return c, errors.New("systemd cannot express the name of its working directory")
	}

	env, envErr := s.proc.Environ()
	if err := cmp.Or(s.argsErr, envErr); err != nil {
		return c, fmt.Errorf("its command is not known: %w", err)
	}

	get := func(flag string) string { return setting(s.args, env, flag) }
	if file := get("config-file"); file != "" {
		file = c.absolute(file)
		conf := etcdconf.OfFile(file)
		if conf.ReadErr != nil { // the error might quote the file, which the owner of the process has chosen
			return c, fmt.Errorf("its configuration file %s cannot be read", format.Printable(file))
		}
		get = conf.Get
		if forces, _ := strconv.ParseBool(get(forceNewCluster)); forces {
			c.forcingFile = file
		}
	}

	c.dataDir = c.absolute(cmp.Or(get("data-dir"), cmp.Or(get("name"), "default")+".etcd"))
	if !s.uses(c.dataDir) {
		return c, fmt.Errorf("its command names the data directory %s, which does not have the data that it uses",
			format.Printable(c.dataDir))
	}

	c.addArguments(s.args)
	c.addVariables(env)
	c.addAccount(s.proc)
	return c, nil
}

func (s Server) uses(dataDir string) bool {
	if open := openDatabase(s.proc); open != "" {
		return fspath.IsSameFile(open, dataDir+"/member/snap/db")
	}
	_, err := os.Stat(dataDir + "/member/snap")
	return err == nil
}

func (c *command) absolute(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(c.dir, path)
}

func (c *command) addArguments(args []string) {
	for i := 0; i < len(args); i++ {
		name := flagName(args[i])
		if !slices.Contains(omittedFlags, name) {
			c.args = append(c.args, args[i])
			continue
		}
		c.omitted = append(c.omitted, "--"+name)
		if valueFollows := name != forceNewCluster && !strings.Contains(args[i], "="); valueFollows {
			i++
		}
	}
}

// addVariables takes only the variables that etcd reads, because a shell's environment has all kinds of secrets.
func (c *command) addVariables(env environ.Vars) {
	known := slices.Concat(generator.EtcdVariables(), runtimeVariables)
	for _, assignment := range env {
		name, value, _ := strings.Cut(assignment, "=")
		isProxy := environ.IsProxySetting(name)
		hasLogin := isProxy && strings.Contains(value, "@")
		isOmitted := slices.ContainsFunc(omittedFlags, func(flag string) bool { return unitfile.Variable(flag) == name })
		switch {
		case hasLogin || isOmitted:
			c.omitted = append(c.omitted, name)
		case isProxy || slices.Contains(known, name):
			c.env = append(c.env, assignment)
		case strings.HasPrefix(name, "ETCD_"): // it may be a flag of a newer etcd
			c.omitted = append(c.omitted, format.Printable(name))
		}
	}
}

// addAccount uses numbers where there are no names.
func (c *command) addAccount(p proc.Process) {
	uid, gid := id(p, "Uid"), id(p, "Gid")
	c.user, c.group = uid, groupName(gid)
	implied := []string{gid}
	if u, err := user.LookupId(uid); err == nil {
		c.user = u.Username
		listed, _ := u.GroupIds() // without the list, the unit names all groups
		implied = append(implied, listed...)
	}

	for _, id := range status(p, "Groups") {
		if !slices.Contains(implied, id) {
			c.groups = append(c.groups, groupName(id))
		}
	}
}

func groupName(id string) string {
	if g, err := user.LookupGroupId(id); err == nil {
		return g.Name
	}
	return id
}

// flagName returns "name" for -name, --name and --name=value, and "" for an argument that is no flag.
func flagName(arg string) string {
	if !strings.HasPrefix(arg, "-") {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	return name
}

// setting returns the value of a flag of etcd that is not boolean, from the command line or else from its variable.
func setting(args []string, env environ.Vars, flag string) string {
	for i, arg := range slices.Backward(args) {
		if flagName(arg) != flag {
			continue
		}
		if _, value, isJoined := strings.Cut(arg, "="); isJoined || i+1 == len(args) {
			return value
		}
		return args[i+1]
	}
	return env.Get(unitfile.Variable(flag))
}
