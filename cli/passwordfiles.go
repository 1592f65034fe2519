package cli

import (
	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// checkPasswordFiles warns about characters in a password that are invisible in an editor. This is only
// a warning, because only a login can show whether the characters are intended. An unreadable file is
// reported along with the other settings.
func checkPasswordFiles(conf *conffile.Config) []conffile.Finding {
	var all []conffile.Finding
	for _, flag := range []string{"password-file", "discovery-password-file"} {
		file := conf.Variables().Get(environ.OfFlag(flag))
		password, _ := boundedfile.Line(file)
		if unseen := boundedfile.Unseen(password); unseen != "" {
			all = append(all, conffile.Finding{Place: file, Warning: true, Text: "the password " + unseen + ", which is treated as part of the password: remove it unless that is intended"})
		}
	}
	return all
}
