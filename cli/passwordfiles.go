package cli

import (
	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// checkPasswordFiles warns of characters that an editor hides. Only a login shows whether they are
// meant. A file that cannot be read is reported with the other settings.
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
