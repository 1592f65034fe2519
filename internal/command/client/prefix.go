package client

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// LocalPatroniPrefix returns the prefix for the Patroni that is configured on this host, whose files are below root.
// It does not guess, because Patroni's default is wrong for the file that Debian generates.
func LocalPatroniPrefix(log *logrus.Logger, root string) (string, error) {
	var prefixes []string
	for _, c := range patroni.LocalConfigs(root) {
		prefixes = append(prefixes, c.Prefix())
	}
	slices.Sort(prefixes)

	switch prefixes = slices.Compact(prefixes); len(prefixes) {
	case 0:
		return "", exit.Usagef("no --prefix, and no configuration of Patroni on this host to take it from").
			WithHint(advice.Text("add the namespace from Patroni's configuration, such as --prefix=/postgresql-common/ " +
				"for a file from Debian's pg_createconfig_patroni, or --prefix=/service/ if the file sets none"))
	case 1:
		log.Infof("using the prefix %q from Patroni's configuration on this host", prefixes[0])
		return prefixes[0], nil
	}

	flags := format.Join(prefixes, " or ", func(p string) string { return "--prefix=" + format.Printable(format.ShellWord(p)) })
	return "", exit.Usagef("no --prefix, and Patroni's configurations on this host have different namespaces").
		WithHint(advice.Of("add %s", flags))
}
