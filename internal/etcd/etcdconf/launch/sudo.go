package launch

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"slices"
	"strings"
)

func (sim *simulator) sudo(s state, program string, args []string) []state {
	options, args := parseOptions(args,
		takesValue("-u", "--user", "-g", "--group", "-C", "-D", "-h", "-p", "-R", "-T", "-U"))
	s.user = cmp.Or(options.last("-u", "--user"), "root")

	const useUser = "remove sudo, and set User= in the unit instead"
	kept := options.values("-E", "--preserve-env")
	names := strings.Split(strings.Join(kept, ","), ",")
	switch {
	case options.has("-i", "--login"):
		s.drop("sudo -i", useUser)
	case !slices.Contains(kept, ""):
		s.drop("sudo", useUser, names...)
	case !isSudoRS(s.lookPath(program)):
	case s.at.File == "" && sim.canAddEnvCommand != nil && sim.canAddEnvCommand():
		s.needsEnvCommand = true
	default:
		s.drop("sudo-rs, which ignores -E and --preserve-env,", useUser, names...)
	}

	args = s.assignments(args)
	return sim.run(s, args)
}

// maxSudo is several times the size of any sudo, in bytes.
const maxSudo = 16 << 20

// isSudoRS searches the program for its name, because it is installed as sudo, at whatever path. The answer is never
// kept, because an upgrade of the system can replace sudo.
func isSudoRS(path string) bool {
	if !executable(path) {
		return false
	}

	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()

	content, _ := io.ReadAll(io.LimitReader(f, maxSudo))
	return bytes.Contains(content, []byte("sudo-rs"))
}
