package etcdconf

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// CheckBinary returns an error if the unit cannot be made to start a different etcd binary than the one that it
// names.
func (c Config) CheckBinary() error {
	c.Binary = "/etcd"
	_, err := c.commandWithBinary()
	return err
}

// commandWithBinary returns the value of ExecStart= in which Binary replaces the unit's own etcd.
func (c Config) commandWithBinary() (line string, err error) {
	switch c.Launch {
	case NoUnit:
		return "", errors.New("the etcd packages can be run only by a systemd unit, and no unit is known: pass --unit=UNIT")
	case Container:
		return "", fmt.Errorf("%s runs etcd in a container, which cannot use the etcd packages: change the tag of its image instead", c.unit.Name)
	}
	own, err := c.loadedCommand()
	if err == nil {
		line, err = c.lineWithBinary(own)
	}
	if err != nil {
		return "", fmt.Errorf("%s cannot run the etcd packages, because elastic-etcd cannot replace the program in its ExecStart=: "+
			"%w: make that line start etcd directly, as in ExecStart=/usr/bin/etcd", c.unit.Name, err)
	}
	return line, nil
}

// plainPath matches a path that needs no quoting in a unit file or in a shell.
var plainPath = regexp.MustCompile(`^/[\w/.+@,:-]+$`)

// lineWithBinary returns a command as the value of ExecStart=, with Binary in place of its etcd.
func (c Config) lineWithBinary(e execStart) (string, error) {
	if c.Binary == "" {
		return e.line()
	}
	if !plainPath.MatchString(c.Binary) {
		return "", fmt.Errorf("the path %q contains a special character", c.Binary)
	}
	e.words = slices.Clone(e.words)
	switch i := slices.IndexFunc(e.words, isEtcd); {
	case c.Launch == Shell && len(e.words) == 3:
		at := etcdInShell.FindStringSubmatchIndex(e.words[2])
		if at == nil {
			return "", errors.New("its shell command does not name etcd")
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

// etcdInShell finds the first word in a shell command that names the etcd program.
var etcdInShell = regexp.MustCompile(`(?:^|\s)((?:[^\s="']*/)?etcd2?)(?:\s|$)`)
