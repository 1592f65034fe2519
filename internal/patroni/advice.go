package patroni

import (
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/format"
)

// ConfigFile is the path of Patroni's configuration in the commands that the operator is to type.
type ConfigFile string

// LocalConfigFile returns the usual path that this host has, and otherwise Debian's.
func LocalConfigFile() ConfigFile {
	usual := []string{"/etc/patroni/config.yml", "/etc/patroni/patroni.yml", "/etc/patroni.yml"}
	for _, file := range usual {
		if _, err := os.Stat(file); err == nil {
			return ConfigFile(file)
		}
	}
	return ConfigFile(usual[0])
}

// mostNamed is how many clusters a message names. The next run names the next ones.
const mostNamed = 20

// Harm says what a restart would do to the exposed clusters, on one line.
func Harm(exposed []Cluster) string {
	var names []string
	for _, c := range exposed[:min(len(exposed), mostNamed)] {
		name := fmt.Sprintf("%q (Patroni %s", c.Dir, c.Oldest())
		if c.Paused {
			name += fmt.Sprintf(", whose node %.80q has not noticed the pause yet", c.unpaused()[0])
		}
		names = append(names, name+")")
	}
	if left := len(exposed) - len(names); left > 0 {
		names = append(names, fmt.Sprintf("%d more", left))
	}
	return fmt.Sprintf("a restart of etcd may demote and restart the primary of %s: a member forgets all logins when it restarts, and Patroni before %s does not log in again to renew its leader key",
		strings.Join(names, " and "), LogsInAgain)
}

// Pause returns the commands that make the exposed clusters safe.
func (f ConfigFile) Pause(exposed []Cluster) (commands []string) {
	for _, c := range exposed[:min(len(exposed), mostNamed)] {
		if !c.Paused { // patronictl would refuse
			commands = append(commands, f.patronictl("pause --wait", c))
		}
	}
	return commands
}

// Resume returns the commands that end the pause.
func (f ConfigFile) Resume(clusters []Cluster) (commands []string) {
	for _, c := range clusters[:min(len(clusters), mostNamed)] {
		commands = append(commands, f.patronictl("resume --wait", c))
	}
	return commands
}

// HowToPause returns the advice for the exposed clusters.
func (f ConfigFile) HowToPause(exposed []Cluster) string {
	if commands := f.Pause(exposed); len(commands) > 0 {
		return "on a node of Patroni, run: " + strings.Join(commands, "; ")
	}
	return "wait until every node of Patroni has noticed the pause"
}

// HowToResume returns the advice for the time after the restarts. Without a restart of its own, Patroni keeps a
// login that only some members know, and demotes its primary when it next turns to another one.
func (f ConfigFile) HowToResume(clusters []Cluster) string {
	return "let Patroni log in again, which leaves PostgreSQL running while it is paused. On each of its nodes, run: systemctl restart patroni; " +
		"and once patronictl list shows the leader, run: " + strings.Join(f.Resume(clusters), "; ")
}

func (f ConfigFile) patronictl(verb string, c Cluster) string {
	words := []string{"patronictl -c", string(f), verb}
	if c.Group != "" {
		words = append(words, "--group", c.Group)
	}
	if strings.HasPrefix(c.Scope, "-") {
		words = append(words, "--")
	}
	return strings.Join(append(words, format.Printable(format.ShellWord(c.Scope))), " ")
}
