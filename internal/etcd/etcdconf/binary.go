package etcdconf

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// CheckBinary returns an error if the unit cannot be made to start another etcd than its own.
func (c Config) CheckBinary() error {
	c.Binary = "/etcd"
	_, err := c.commandWithBinary()
	return err
}

// commandWithBinary returns the unit's command with Binary as its etcd, as the value of ExecStart=.
func (c Config) commandWithBinary() (line string, err error) {
	switch c.Launch {
	case NoUnit:
		return "", errors.New("only a unit of systemd can run the packages of etcd, and none is known: give --unit=UNIT")
	case Container:
		return "", fmt.Errorf("%s runs etcd in a container, which cannot use the packages of etcd: change the tag of its image instead", c.unit.Name)
	}
	own, err := c.loadedCommand()
	if err == nil {
		line, err = c.lineWithBinary(own)
	}
	if err != nil {
		return "", fmt.Errorf("%s cannot run the packages of etcd, because elastic-etcd cannot replace the program in its ExecStart=: %w: let that line start etcd itself, as in ExecStart=/usr/bin/etcd", c.unit.Name, err)
	}
	return line, nil
}

// plainPath matches a path that systemd and a shell take as it stands.
var plainPath = regexp.MustCompile(`^/[\w/.+@,:-]+$`)

// lineWithBinary returns a command as the value of ExecStart=, with Binary in place of its etcd.
func (c Config) lineWithBinary(e execStart) (string, error) {
	if c.Binary == "" {
		return e.line()
	}
	if !plainPath.MatchString(c.Binary) {
		return "", fmt.Errorf("the path %q has a special character", c.Binary)
	}
	e.words = slices.Clone(e.words)
	switch i := slices.IndexFunc(e.words, isEtcd); {
	case c.Launch == Shell && len(e.words) == 3:
		at := etcdInShell.FindStringSubmatchIndex(e.words[2])
		if at == nil {
			return "", errors.New("its shell does not name etcd")
		}
		e.words[2] = e.words[2][:at[2]] + c.Binary + e.words[2][at[3]:]
	case c.Launch != Direct:
		return "", errors.New("it starts a script")
	case i < 0 || strings.HasPrefix(e.words[max(i-1, 0)], "--"):
		return "", errors.New("it does not name etcd")
	default:
		e.words[i] = c.Binary
	}
	return e.line()
}

// etcdInShell finds the first word of a shell's command that is the program etcd.
var etcdInShell = regexp.MustCompile(`(?:^|\s)((?:[^\s="']*/)?etcd2?)(?:\s|$)`)
