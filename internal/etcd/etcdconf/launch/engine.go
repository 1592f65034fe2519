package launch

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// booleanOptions are the options of docker, podman and nerdctl that take no value.
var booleanOptions = strings.Fields(`-D -P -d -i -q -t --debug --detach --disable-content-trust --env-host --help
	--http-proxy --init --insecure-registry --interactive --no-healthcheck --no-hostname --no-hosts --oom-kill-disable
	--passwd --privileged --publish-all --quiet --read-only --read-only-tmpfs --remote --replace --rm --rmi --rootfs
	--sig-proxy --syslog --tls --tls-verify --tlsverify --transient-store --tty --unsetenv-all --use-api-socket`)

func engineOptionTakesValue(name string) bool { return !slices.Contains(booleanOptions, name) }

// engine simulates a docker, podman or nerdctl command.
func (sim *simulator) engine(s state, engine string, args []string) []state {
	s.print(Unknown + "\n")
	_, args = parseOptions(args, engineOptionTakesValue)
	if len(args) > 0 && args[0] == "container" {
		args = args[1:]
	}

	if len(args) == 0 {
		return s.finish(unknownStatus)
	}

	verb := args[0]
	startsExisting := verb == "start" || verb == "restart"
	switch {
	case verb == "run" || verb == "create":
		return sim.container(s, &Container{Engine: engine, Verb: verb, At: s.at}, args[1:])
	case startsExisting && !s.created:
		sim.recordOpaqueStart(s, engine, args, "uses "+engine+" "+verb+", and a container keeps the variables with which it was created")
	case verb == "compose" && slices.ContainsFunc(args, takesValue("up", "run", "start")):
		sim.recordOpaqueStart(s, engine, args, "uses "+engine+" compose, which passes on only the variables that its file names under environment:")
	}

	return s.finish(unknownStatus)
}

// recordOpaqueStart records the start of a container whose settings are defined elsewhere.
func (sim *simulator) recordOpaqueStart(s state, engine string, args []string, why string) {
	start := Start{Opaque: true, At: s.at, Container: &Container{Engine: engine, Verb: args[0], At: s.at}, Uncertainty: s.at.String() + " " + why}
	if strings.Contains(strings.Join(args, " "), "etcd") {
		sim.starts = append(sim.starts, start)
	} else {
		sim.guesses = append(sim.guesses, start)
	}
}

// container simulates the run or create command, and continues with the command inside the container.
func (sim *simulator) container(host state, c *Container, args []string) []state {
	options, args := parseOptions(args, engineOptionTakesValue)
	if len(args) == 0 {
		return host.finish(unknownStatus)
	}

	c.Image, c.Mounts = args[0], sim.mounts(&host, c.Engine, options)
	c.MayHaveOtherMounts = sim.mayHaveOtherMounts(&host, c, options)
	s := host
	s.container, s.dir, s.user = c, path.Join("/", options.last("-w", "--workdir")), options.last("-u", "--user")
	sim.containerEnv(&s, &host, options)
	if args[0] == Unknown && len(args) > 1 && !etcdName.MatchString(path.Base(args[1])) {
		s.uncertainf("passes options to %s that are known only at run time", c.Engine)
	}

	command := args[1:]
	if entrypoint := options.last("--entrypoint"); entrypoint != "" {
		command = append([]string{strings.Trim(entrypoint, `[]"`)}, command...)
	} else if len(command) == 0 || strings.HasPrefix(command[0], "-") { // the image names the program
		if !strings.Contains(c.Image, "etcd") {
			sim.guesses = append(sim.guesses, s.start("", command))
			host.created = true
			return host.finish(unknownStatus)
		}
		command = append([]string{"etcd"}, command...)
	}

	found := len(sim.starts)
	after := sim.run(s, command)
	if len(sim.starts) == found && !strings.HasPrefix(path.Base(command[0]), "etcd") {
		s.uncertainf("runs %s in a container, which cannot be analyzed", printable(command[0]))
		sim.guesses = append(sim.guesses, s.start("", nil))
	}

	return after
}

// containerEnv sets the variables of a container in s. Options override environment files, regardless of their
// order.
func (sim *simulator) containerEnv(s, host *state, o options) {
	s.vars = map[string]variable{}
	if o.has("--env-host") {
		s.vars = maps.Clone(host.vars)
	}

	if s.container.Engine == "podman" && o.last("--http-proxy") != "false" {
		for name := range strings.FieldsSeq("HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy") {
			s.setContainerVariable(host, name, host.at, true)
		}
	}

	for _, file := range o.values("--env-file") {
		content, err := sim.file(host, file)
		if errors.Is(err, fs.ErrNotExist) {
			s.uncertainf("reads %s, which does not exist", file)
		} else if err != nil {
			s.uncertainf("reads %s, whose content is unknown", printable(file))
		}
		_, generated := host.written[host.abs(file)]
		for i, line := range strings.Split(strings.TrimPrefix(content, "\uFEFF"), "\n") {
			at := Place{host.abs(file), i + 1}
			if generated {
				at = host.at
			}
			// The engines support neither quotes nor trailing comments.
			if line = strings.TrimLeft(strings.TrimSuffix(line, "\r"), " \t"); line != "" && line[0] != '#' {
				s.setContainerVariable(host, line, at, generated)
			}
		}
	}

	for _, entry := range o.values("-e", "--env") {
		s.setContainerVariable(host, entry, host.at, true)
	}
}

// setContainerVariable sets a variable in a container, either from NAME=value or, for a bare NAME, from the host. The parameter
// expanded says that a shell or systemd may have expanded variables in the entry. The entry may then be the result
// of NAME=$NAME, so a value equal to the host's is treated as passed on from the host.
func (s *state) setContainerVariable(host *state, entry string, at Place, expanded bool) {
	name, value, assigned := strings.Cut(entry, "=")
	prefix, wildcard := strings.CutSuffix(name, "*")
	outside, set := host.vars[name]
	repeatsHostValue := expanded && value == outside.Str
	fromHost := !assigned || repeatsHostValue
	switch {
	case !Known(name):
		s.uncertainf("passes variables to %s that are known only at run time", s.container.Engine)
	case set && fromHost:
		s.vars[name] = outside
	case assigned:
		s.vars[name] = variable{Variable: exported(value), at: at}
	case wildcard && s.container.Engine == "podman": // the other engines take the asterisk literally
		for name, v := range host.vars {
			if strings.HasPrefix(name, prefix) {
				s.vars[name] = v
			}
		}
	}
}
