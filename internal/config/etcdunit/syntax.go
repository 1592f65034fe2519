package etcdunit

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// syntaxErrors returns the mistyped lines in the unit's files. It also checks the files of conf, even if they are read
// by another unit such as elastic-etcd.service. conf may be nil.
func (st *Start) syntaxErrors(conf *conffile.Config) []generator.Slip {
	u := st.Unit
	if conf != nil && conf.Unit == st.Name {
		u = conf.AddTo(u)
	}

	pointer := etcdconf.FilesOf("", u.Name).Pointer // it overrides the line with ETCD_CONFIG_FILE
	u.EnvironmentFiles = filter.Drop(u.EnvironmentFiles, func(file string) bool { return file == pointer })

	own := st.ownEnvFile() // it only repeats values from the others
	all := u.Slips(own)
	env := u.Process(own).Environ
	for i, s := range all {
		overridden := env["ELASTIC_"+s.Name] != "" || st.Etcd.Overrides(s.Name)
		prepared := strings.HasSuffix(s.Name, "_DIR") && s.Assigns && isDir(env[s.Name])
		harmless := overridden || prepared
		mayBeIntended := harmless && !s.Swallows
		all[i].Doubtful = s.Doubtful || mayBeIntended
	}

	return all
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir() && filepath.IsAbs(path)
}

// configFileError returns why etcd's configuration file cannot be read. If its path is mistyped, the error names the line that sets
// it.
func (st *Start) configFileError() error {
	for _, s := range st.syntaxErrors(nil) {
		if s.Name == "ETCD_CONFIG_FILE" {
			return fmt.Errorf("%w: %w", st.Etcd.ReadErr, s)
		}
	}
	return st.Etcd.ReadErr
}

// SyntaxErrors describes the syntax errors in the unit's files. The first result lists the errors that would start the
// member with the wrong settings. The second lists the other lines that look mistyped.
func (st *Start) SyntaxErrors(conf *conffile.Config) (harmful, doubtful []string) {
	for _, s := range st.syntaxErrors(conf) {
		if s.Doubtful {
			doubtful = append(doubtful, s.Error())
		} else {
			harmful = append(harmful, s.Error())
		}
	}
	return harmful, doubtful
}

// CheckSyntax returns a finding for each mistyped line that conf does not report itself.
func (st *Start) CheckSyntax(conf *conffile.Config) []conffile.Finding {
	own := conf.AddTo(generator.Unit{}).EnvironmentFiles
	return conffile.SyntaxFindings(slices.DeleteFunc(st.syntaxErrors(conf), func(s generator.Slip) bool { return slices.Contains(own, s.File) }))
}

// StartRecord returns this host's record of the last start of its member.
func (t *Target) StartRecord(s settings.Settings) statedir.LastStart {
	unit := t.Name
	if t.Manager == nil { // with --root, many hosts may share one unit name
		unit = ""
	}

	p := s.Policy
	p.Promotes = t.runsPromote()
	return statedir.ReadLastStart(statedir.HistoryDir(s.HistoryDir), unit, p)
}
